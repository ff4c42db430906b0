"""Headless Chromium, driven over its DevTools pipe. It resolves no name but `foreign.test`, which leads to loopback."""

import base64
import json
import select

from .harness import *


class Browser:
    def __init__(self):
        program = shutil.which("chromium") or shutil.which("chromium-browser")
        if not program:
            raise Skipped("needs Debian's chromium")
        # Chromium reads descriptor 3 and writes 4. Its sandbox does not start for root.
        self.process = spawn(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", program, "--headless", "--disable-gpu",
             "--remote-debugging-pipe", "--no-proxy-server", "--disable-background-networking", "--disable-dev-shm-usage",
             "--host-resolver-rules=MAP foreign.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
             "--hide-scrollbars", "--user-data-dir=" + temporary_folder()] + ["--no-sandbox"] * (os.geteuid() == 0),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        self.serial, self.unread, self.events, self.session = 0, b"", [], {}
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", flatten=True, **target)
        for domain in ("Page", "Runtime", "Log", "Network"):
            self.call(domain + ".enable")
        self.look(1200, "light")

    def call(self, method, **parameters):
        self.serial += 1
        request = {"id": self.serial, "method": method, "params": parameters, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        while True:
            while b"\0" not in self.unread:
                part = select.select([self.process.stdout], [], [], 60)[0] and self.process.stdout.read(1 << 20)
                expect(part, f"Chromium does not answer {method}")
                self.unread += part
            text, self.unread = self.unread.split(b"\0", 1)
            message = json.loads(text)
            if message.get("id") == self.serial:
                expect("error" not in message, f"{method}: {message}")
                return message["result"]
            self.events.append(message)

    def heard(self, method):
        return [event["params"] for event in self.events if event.get("method") == method]

    def value(self, script):
        answer = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        expect("exceptionDetails" not in answer, f"{script}: {answer}")
        return answer["result"].get("value")

    def open(self, address):
        self.call("Page.navigate", url=address)

    @property
    def text(self):
        return self.value("document.body?.innerText ?? ''")

    def sees(self, *texts):
        try:
            for text in texts:
                wait_until(lambda: text in self.text, f"the page shows {text!r}", pause=0.05)
        except Failure as failure:
            raise Failure(f"{failure}\n{self.text}\n{self.heard('Runtime.exceptionThrown')[:1]}")

    def click(self, title):
        """With the mouse, on the first link or button whose text begins so."""
        place = wait_until(lambda: self.value(f"""(() => {{
            const found = [...document.querySelectorAll('a, button')]
                .find(one => one.textContent.startsWith({json.dumps(title)}));
            found?.scrollIntoView({{block: 'center'}});
            const box = found?.getClientRects()[0];
            return box && {{x: box.x + box.width / 2, y: box.y + box.height / 2}};
        }})()"""), f"something to click named {title!r}", pause=0.05)
        for kind in ("mousePressed", "mouseReleased"):
            self.call("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **place)

    def fill(self, **values):
        for name, value in values.items():
            self.value(f"document.querySelector('[name={name}]').value = {json.dumps(value)}")

    def type(self, name, text):
        """Replaces the text of a field, with the events of a keyboard."""
        field = f"document.querySelector('[name={name}]')"
        wait_until(lambda: self.value(f"Boolean({field})"), f"a field named {name}", pause=0.05)
        self.value(f"{field}.focus(); {field}.select()")
        self.call("Input.insertText", text=text)

    def look(self, width, scheme):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=700, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])

    def save_picture(self, path):
        area = self.call("Page.getLayoutMetrics")["cssContentSize"]
        picture = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**area, "scale": 1})
        with open(path, "wb") as file:
            file.write(base64.b64decode(picture["data"]))
