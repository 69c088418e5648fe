import type { ComponentChildren, InputHTMLAttributes } from 'preact'
import { useId } from 'preact/hooks'

type FieldProps<Value> = { label: ComponentChildren; value: Value; onChange: (value: Value) => void }
type InputAttributes = Pick<InputHTMLAttributes, 'name' | 'autocomplete' | 'required' | 'maxLength' | 'placeholder'>

/** A text input. It turns off spell checking and capitalization, because users mostly type names into it. */
export function TextField({
  label,
  value,
  onChange,
  isSecret,
  ...extras
}: FieldProps<string> & InputAttributes & { isSecret?: boolean }) {
  const kind = isSecret ? ({ type: 'password' } as const) : ({ type: 'text' } as const)
  return (
    <label>
      <span>{label}</span>
      <input
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        {...kind}
        {...extras}
        value={value}
        onInput={(event) => onChange(event.currentTarget.value)}
      />
    </label>
  )
}

export type SelectOptions<Value> = readonly (readonly [value: Value, label: string])[]

export function SelectField<Value extends string | number>({
  label,
  value,
  onChange,
  options,
}: FieldProps<Value> & { options: SelectOptions<Value> }) {
  const id = useId()
  return (
    <div class="field">
      <label for={id}>{label}</label>
      <select
        id={id}
        value={String(value)}
        onChange={(event) => onChange(options[event.currentTarget.selectedIndex]?.[0] ?? value)}
      >
        {options.map(([optionValue, optionLabel]) => (
          <option key={optionValue} value={String(optionValue)}>
            {optionLabel}
          </option>
        ))}
      </select>
    </div>
  )
}

export function Checkbox({ label, value, onChange }: FieldProps<boolean>) {
  return (
    <label class="check">
      <input type="checkbox" checked={value} onChange={(event) => onChange(event.currentTarget.checked)} />
      {label}
    </label>
  )
}

/** Reports whether every word of a search occurs in at least one of the texts. */
export function matchesSearch(search: string, ...texts: readonly (string | undefined)[]): boolean {
  if (search === '') return true
  const haystack = texts.join(' ').toLowerCase()
  return search
    .toLowerCase()
    .split(/\s+/)
    .every((word) => haystack.includes(word))
}
