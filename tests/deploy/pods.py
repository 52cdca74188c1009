"""Pods of the StatefulSet in apps/deploy/kubernetes/coracle.yaml, as processes of this machine.

They run the command of that file, with its arguments and its environment. Each pod has its own
loopback address, so that all can use the same ports, as in Kubernetes.
"""

import contextlib
import os
import re
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.error
import urllib.request

import yaml

KUBERNETES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "apps", "deploy",
                          "kubernetes")
# Longer than anything here takes, even on a busy machine.
PATIENCE_SECONDS = 120


def stateful_set(folder=KUBERNETES, name="coracle"):
    with open(os.path.join(folder, f"{name}.yaml"), encoding="utf-8") as file:
        return next(each for each in yaml.safe_load_all(file) if each["kind"] == "StatefulSet")


class Pods:
    """Pods with the numbers 0, 1, ...: the file says which of them found the cluster."""

    def __init__(self, program, folder=KUBERNETES):
        self.program, self.folder, self.name = program, folder, os.path.basename(program)
        self.directory = tempfile.TemporaryDirectory(prefix="coracle-pods-")
        certificates = os.path.join(self.directory.name, "certificates")
        subprocess.run([program, "certificates", certificates, "--server", "coracle"], check=True,
                       stdout=subprocess.DEVNULL)
        self.secret = os.path.join(certificates, "coracle")
        template = stateful_set(folder, self.name)["spec"]["template"]
        self.container = template["spec"]["containers"][0]
        self.processes = {}
        process = os.getpid()
        self.network = f"127.{64 + (process >> 8) % 128}.{process % 256}"
        self.servers = self.environment(0)["CORACLE_SERVERS"]

    def close(self):
        for process in self.processes.values():
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
        self.directory.cleanup()

    def host(self, number):
        return f"{self.network}.{number + 1}"

    def address(self, number):
        return self.environment(number)["ADDRESS"]

    def volume(self, number):
        return os.path.join(self.directory.name, f"data-coracle-{number}")

    def log(self, number):
        with open(self.volume(number) + ".log", encoding="utf-8") as file:
            return file.read()

    def localize(self, number, text):
        """Replaces what Kubernetes provides, in a text of the file."""
        text = text.replace("$(POD)", f"{self.name}-{number}").replace("0.0.0.0", self.host(number))
        text = re.sub(rf"{self.name}-(\d+)\.{self.name}", lambda pod: self.host(int(pod[1])), text)
        return {"/data": self.volume(number), "/tls": self.secret}.get(text, text)

    def environment(self, number):
        found = {each["name"]: self.localize(number, each["value"])
                 for each in self.container["env"] if "value" in each}
        return {**found, "POD": f"{self.name}-{number}"}

    def start(self, number, **environment):
        """Starts a pod, on an empty volume if it has none. `environment` differs from the file."""
        os.makedirs(self.volume(number), exist_ok=True)
        path = ":".join([self.folder, os.path.dirname(self.program), "/usr/bin", "/bin"])
        command = [*self.container["command"], *self.container["args"]]
        variables = {**self.environment(number), "PATH": path, **environment}
        with open(self.volume(number) + ".log", "ab") as log:
            # Its own session, so that close() can end everything that the script has started.
            self.processes[number] = subprocess.Popen(
                ["env", *(self.localize(number, argument) for argument in command)],
                env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True)

    def stop(self, number):
        """Ends a pod as Kubernetes does, and returns its exit status."""
        self.processes[number].terminate()
        return self.ended(number)

    def begin_to_stop(self, number, **environment):
        """Begins what Kubernetes does before stop(), and returns the process."""
        path = ":".join([self.folder, os.path.dirname(self.program), "/usr/bin", "/bin"])
        command = self.container["lifecycle"]["preStop"]["exec"]["command"]
        variables = {**self.environment(number), "PATH": path, **environment}
        return subprocess.Popen(["env", *command], env=variables)

    def kill(self, number):
        """The machine of a pod fails."""
        os.killpg(self.processes[number].pid, signal.SIGKILL)
        self.ended(number)

    def ended(self, number):
        """Waits until a pod has ended, and returns its exit status."""
        return self.processes.pop(number).wait(PATIENCE_SECONDS)

    def coracle(self, *arguments):
        """Runs a command of a client, and returns its output. It must succeed."""
        ended = subprocess.run([self.program, *arguments], stdout=subprocess.PIPE, check=False,
                               stderr=subprocess.STDOUT, encoding="utf-8", timeout=PATIENCE_SECONDS,
                               env=self.environment(0))
        if ended.returncode != 0:
            raise AssertionError(f"coracle {' '.join(arguments)}: {ended.stdout}")
        return ended.stdout

    def passes(self, number, probe):
        """Asks a pod what a probe of the file asks: `startupProbe`, for example."""
        question = self.container[probe]["httpGet"]
        unchecked = ssl._create_unverified_context()  # as in Kubernetes
        port = next(each["containerPort"] for each in self.container["ports"]
                    if each["name"] == question["port"])
        try:
            url = f"{question['scheme'].lower()}://{self.host(number)}:{port}{question['path']}"
            with urllib.request.urlopen(url, timeout=PATIENCE_SECONDS, context=unchecked) as page:
                return page.status == 200
        except (urllib.error.URLError, OSError):
            return False

    def is_ready(self, number):
        return self.passes(number, "readinessProbe")

    def await_ready(self, *numbers):
        """Waits like an upgrade: until these pods have caught up with the cluster."""
        for number in numbers:
            self.await_true(lambda pod=number: self.is_ready(pod), f"pod {number} is ready", number)

    def await_true(self, condition, what, number=0):
        deadline = time.monotonic() + PATIENCE_SECONDS
        while not condition():
            if time.monotonic() > deadline:
                raise AssertionError(f"too late: {what}. Log of {number}:\n{self.log(number)}")
            time.sleep(0.05)

    def members(self):
        """Returns the numbers of the pods that vote."""
        lines = self.coracle("members").splitlines()
        return [int(line.split()[0].removeprefix("member=")) - 1 for line in lines
                if line.endswith(" role=voter")]
