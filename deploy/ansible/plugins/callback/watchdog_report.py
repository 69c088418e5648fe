"""Reports the progress of a run to the watchdog, using the callback interface of ansible-core 2.14."""

import os
import re
import time
from pathlib import Path
from runpy import run_path

from ansible import context
from ansible.plugins.callback import CallbackBase

DOCUMENTATION = """
name: watchdog_report
type: notification
short_description: Reports each host of a run to proxmox-watchdog
description:
  - The watchdog shows the run and sends one summary when the run finishes. The plugin works with any playbook.
  - Runs with --check are not reported.
"""

# Outside a collection, Ansible has no import path for code that plugins share.
call = run_path(str(Path(__file__).parents[1] / "watchdog_client.py"))["call"]

TIMEOUT_SECONDS = 15
# Keeps a report below the watchdog's limit of 64 KiB.
GUESTS_PER_REPORT = 10
MAX_LENGTHS = {"name": 255, "step": 200, "error": 600, "wayBack": 600, "skipped": 200}
REPORTED_FACTS = ("state", "packages", "held", "reboot", "wayBack", "skipped")
# Only the scheme and host of a URL are kept, because the rest may be secret and reports reach every viewer and channel.
URL = re.compile(r"(?<=://)(?:[^/\s]*@)?([^/?#\s]*)\S*")

SSH_ERRORS = {
    "Host key verification failed": "Its SSH host key has changed. If you reinstalled it, remove the old key with ssh-keygen -R.",
    "Permission denied (": "It rejected the SSH key. Install the key with ssh-copy-id, or tag the guest no-patch.",
    "Could not resolve hostname": "Its name does not resolve. Set ansible_host, or install the QEMU guest agent.",
}


def one_line(text, max_length):
    """Removes control characters, which the watchdog rejects, and truncates the text to a length in UTF-16 units."""
    words = "".join(each if each.isprintable() else " " for each in text).split()
    return " ".join(words).encode("utf-16-le")[: 2 * max_length].decode("utf-16-le", "ignore")


def reason_of(result):
    if "censored" in result:
        return "Its output is hidden by no_log."
    message = str(result.get("msg", ""))
    if result.get("unreachable"):
        return next((advice for sign, advice in SSH_ERRORS.items() if sign in message), message)
    lines = (str(result.get("stdout", "")).strip() or str(result.get("stderr", "")).strip()).splitlines()
    return URL.sub(r"\1", lines[-1] if result.get("rc") and lines else message)


class CallbackModule(CallbackBase):
    CALLBACK_VERSION = 2.0
    CALLBACK_TYPE = "notification"
    CALLBACK_NAME = "watchdog_report"
    CALLBACK_NEEDS_ENABLED = True

    def __init__(self):
        super().__init__()
        self.disabled = bool(context.CLIARGS.get("check"))

    def v2_playbook_on_start(self, playbook):
        self._run = {
            "run": os.environ.pop("PATCHING_RUN", None) or f"{time.strftime('%Y%m%d-%H%M%S')}-{os.urandom(2).hex()}",
            "playbook": one_line(Path(playbook._file_name).name, 255),
        }
        self._guests = {}
        self._sent = {}
        self._changed = set()
        self._socket = None
        for play in playbook.get_plays():
            variables = play.get_variable_manager()
            # The implicit localhost has the variables of `all`, even in an empty inventory.
            self._socket = variables.get_vars(host=variables._inventory.get_host("localhost")).get("watchdog_socket")
            if "{{" not in str(play.hosts):
                for host in variables._inventory.get_hosts(play.hosts):
                    self._guest(host.name)
        self._send()

    def v2_playbook_on_play_start(self, play):
        """Marks the hosts of the previous batch as finished. Ansible also calls this for each `serial` batch."""
        for guest in self._guests.values():
            if guest["state"] == "running" and "error" not in guest:
                self._finish(guest)

    def v2_runner_on_start(self, host, task):
        guest = self._guest(host.name)
        if "error" not in guest:
            guest.update(state="running", step=task.name or task.action)
        self._send()

    def v2_runner_on_ok(self, result):
        if result.is_changed():
            self._changed.add(result._host.name)
        facts = result._result.get("ansible_facts", {}).get("patch_guest_report", {})
        self._guest(result._host.name).update({key: facts[key] for key in REPORTED_FACTS if key in facts})

    def v2_runner_on_failed(self, result, ignore_errors=False):
        """Records the first failure as the cause. Whether it was rescued is known only at the end."""
        if not ignore_errors:
            self._guest(result._host.name).setdefault("error", reason_of(result._result))

    def v2_runner_on_unreachable(self, result):
        self.v2_runner_on_failed(result)

    def v2_playbook_on_stats(self, stats):
        for name in stats.processed:
            guest, counts = self._guest(name), stats.summarize(name)
            if not counts["failures"] and not counts["unreachable"]:
                self._finish(guest)
            elif guest["state"] != "rolled-back":
                guest["state"] = "failed"
        summary = self._send() and self._post({"ended": True})
        if summary:
            self._display.display(summary)

    def _guest(self, name):
        return self._guests.setdefault(name, {"name": name, "state": "waiting"})

    def _finish(self, guest):
        state = "updated" if guest["name"] in self._changed else "unchanged"
        guest.update(state="skipped" if guest.get("skipped") else state, step="")
        guest.pop("error", None)

    def _send(self):
        """Sends all changes that the watchdog has not acknowledged yet, so that it catches up after a restart."""
        news = [dict(guest) for name, guest in self._guests.items() if self._sent.get(name) != guest]
        for start in range(0, len(news), GUESTS_PER_REPORT):
            part = news[start : start + GUESTS_PER_REPORT]
            if not self._post({"guests": [self._for_api(guest) for guest in part]}):
                return False
            self._sent.update({guest["name"]: guest for guest in part})
        return True

    def _post(self, report):
        answer = call(self._socket, "patching/reports", {**self._run, **report}, TIMEOUT_SECONDS)
        if answer["ok"]:
            return answer["sentence"]
        self._display.warning(f"The run could not be reported. {answer['sentence']}")
        return None

    @staticmethod
    def _for_api(guest):
        fields = {key: one_line(value, MAX_LENGTHS[key]) if value and key in MAX_LENGTHS else value for key, value in guest.items()}
        return {key: value for key, value in fields.items() if value}
