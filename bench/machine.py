"""Describes the machine and its software for the page of results, without host names or paths."""
import os
import platform
import re
import subprocess
import tempfile

UNKNOWN = "unknown"
CMAKE_CACHE = "build/release/CMakeCache.txt"


def describe() -> dict[str, str]:
    """Two machines with the same description count as the same machine."""
    processor = dict(re.findall(r"^ *([^:\n]+): +(.+)$", output("lscpu"), re.MULTILINE))
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
    file_systems = output("findmnt", "--noheadings", "--output", "FSTYPE",
                          "--target", tempfile.gettempdir()).split()
    compiler = output(from_cmake("CMAKE_CXX_COMPILER") or "g++", "--version")
    return {
        "CPU": cpu_model(processor),
        "cores": cores(processor),
        "memory": f"{memory / 2**30:.1f} GiB",
        "virtual": virtualization(processor),
        "kernel": f"{platform.system()} {platform.release()}, {platform.machine()}",
        "distribution": distribution(),
        "file system": file_systems[-1] if file_systems else UNKNOWN,  # the last mount is on top
        "compiler": compiler.partition("\n")[0] or UNKNOWN,
        "libuv": version("pkg-config", "--modversion", "libuv"),
        "OpenSSL": version("pkg-config", "--modversion", "openssl"),
        "Asio": asio_version(),
    }


def cpu_model(processor: dict[str, str]) -> str:
    """With the numbers of the model, because a hypervisor may report only the brand."""
    name = processor.get("Model name", UNKNOWN)
    if "CPU family" in processor and "Model" in processor:
        return f"{name} (family {processor['CPU family']}, model {processor['Model']})"
    return name


def cores(processor: dict[str, str]) -> str:
    usable, present = len(os.sched_getaffinity(0)), os.cpu_count()
    count = str(usable) if usable == present else f"{usable} of {present}"
    threads = processor.get("Thread(s) per core", "1")
    return count if threads == "1" else f"{count} logical, {threads} per physical core"


def virtualization(processor: dict[str, str]) -> str:
    hypervisor = processor.get("Hypervisor vendor") or output("systemd-detect-virt", "--vm")
    container = output("systemd-detect-virt", "--container")
    answer = {"": UNKNOWN, "none": "no"}.get(hypervisor, f"yes ({hypervisor})")
    return answer if container in ("", "none") else f"{answer}, in a container ({container})"


def distribution() -> str:
    try:
        return platform.freedesktop_os_release()["PRETTY_NAME"]
    except OSError:
        return UNKNOWN


def asio_version() -> str:
    header = read(os.path.join(from_cmake("ASIO_INCLUDE_DIR"), "asio", "version.hpp"))
    found = re.search(r"#define ASIO_VERSION (\d+)(\d{3})(\d{2})\b", header)
    return ".".join(str(int(part)) for part in found.groups()) if found else UNKNOWN


def from_cmake(variable: str) -> str:
    found = re.search(rf"^{variable}:\w+=(.*)$", read(CMAKE_CACHE), re.MULTILINE)
    return found[1] if found else ""


def version(*command: str) -> str:
    """The first version number that a command prints. Some print it as an error."""
    try:
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
    except (OSError, subprocess.TimeoutExpired):
        return UNKNOWN
    found = re.search(r"\d+(\.\d+)+", f"{done.stdout}\n{done.stderr}")
    return found[0] if found else UNKNOWN


def output(*command: str) -> str:
    """The standard output of a command; empty if the program is missing."""
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False,
                              env=os.environ | {"LC_ALL": "C"}).stdout.strip()
    except OSError:
        return ""


def read(path: str) -> str:
    try:
        with open(path, encoding="utf-8", errors="replace") as file:
            return file.read()
    except OSError:
        return ""
