"""A client for the watchdog's control socket, shared by both plugins. The routes are in docs/openapi.yaml."""

import http.client
import json
import socket

DEFAULT_SOCKET = "/var/lib/proxmox-watchdog/control.sock"


def post(socket_path, route, body, timeout_seconds):
    """Returns the response, which contains `ok` and `sentence` even if the request failed."""
    path = str(socket_path or DEFAULT_SOCKET)
    connection = http.client.HTTPConnection("localhost")
    try:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.settimeout(timeout_seconds)
        connection.sock.connect(path)
        text = json.dumps(body, ensure_ascii=False).encode(errors="replace")
        connection.request("POST", f"/api/v1/patching/{route}", text, {"Content-Type": "application/json"})
        answer = json.load(connection.getresponse())
    except (OSError, ValueError, http.client.HTTPException) as error:
        return {"ok": False, "sentence": f"The watchdog did not respond on {path}: {error}."}
    finally:
        connection.close()
    return {"ok": False, "sentence": answer["error"]["sentence"]} if "error" in answer else answer
