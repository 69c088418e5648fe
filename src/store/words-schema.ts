import { z } from 'zod'

const actionSchema = z.looseObject({ text: z.string() })
const markSchema = z.looseObject({ guestTitle: z.string() })

export const wordsSchema = z.union([z.string(), z.array(z.union([z.string(), actionSchema, markSchema])).readonly()])

export const alertTextSchema = z.object({
  finding: wordsSchema,
  sharedFinding: wordsSchema.optional(),
  remarks: wordsSchema.optional(),
  advice: wordsSchema.optional(),
  keepsAdvice: z.boolean().optional(),
  details: wordsSchema.optional(),
})
