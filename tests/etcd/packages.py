"""Gets other people's programs into build/packages. Installs nothing, and needs no root."""

import functools
import os
import pathlib
import platform
import shutil
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


class Unavailable(Exception):
    """A judge cannot be installed."""


def output_of(*command, **options):
    try:
        return subprocess.check_output(command, text=True, **options).strip()
    except (OSError, subprocess.CalledProcessError) as error:
        raise Unavailable(error) from error


def unpack(*packages, **environment):
    return pathlib.Path(output_of(ROOT / "cmake/unpack", *packages, env=os.environ | environment))


def debian_mirror():
    codename = platform.freedesktop_os_release().get("VERSION_CODENAME")
    for address in output_of("apt-get", "indextargets", "--no-release-info", "--format",
                             "$(REPO_URI)", f"Release: {codename}").split():
        if address.endswith("/debian/"):
            return address
    raise Unavailable("apt has no Debian mirror among its sources")


@functools.cache
def etcd():
    """etcd 3.4, its sources and Go: always Debian 12's, because the launcher fits these tests."""
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        (folder / "status").touch()
        (folder / "empty").mkdir()
        (folder / "sources.list").write_text(f"deb {debian_mirror()} bookworm main\n")
        (folder / "apt.conf").write_text(f"""
            Dir::Etc {{ SourceList "{folder}/sources.list"; SourceParts "{folder}/empty"; }};
            Dir::State {{ status "{folder}/status"; Lists "{folder}/empty"; }};
            Dir::Cache "{folder}";
            """)
        return unpack("golang-1.19-go", "golang-etcd-server-dev", "etcd-server",
                      APT_CONFIG=str(folder / "apt.conf"))


def go(folder, *arguments):
    """Runs Go in a folder, whose packages in src/ take precedence over etcd's."""
    root = etcd() / "usr/lib/go-1.19"
    output_of(root / "bin/go", *arguments, cwd=folder, env=os.environ | {
        "GOROOT": str(root), "GOPATH": f"{folder}:{etcd()}/usr/share/gocode", "GOFLAGS": "",
        "GOCACHE": str(ROOT / "build/etcd/go-cache"), "GO111MODULE": "off", "CGO_ENABLED": "0"})


@functools.cache
def client(name):
    folder = ROOT / "build/etcd/clients"
    folder.mkdir(parents=True, exist_ok=True)
    go(folder, "build", "-o", name, HERE / f"clients/{name}/main.go")
    return folder / name


def kube_apiserver():
    folder = ROOT / "build/packages/kubernetes-server"
    program = folder / "bin/kube-apiserver"
    if not program.exists() and shutil.which("micromamba"):
        output_of("micromamba", "create", "--yes", "--quiet", "--prefix", folder,
                  "--override-channels", "--channel", "conda-forge", "kubernetes-server=1.34")
    if found := shutil.which(program) or shutil.which("kube-apiserver"):
        return found
    raise Unavailable("it needs kube-apiserver on PATH, or micromamba to get it from conda-forge")
