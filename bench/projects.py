"""Peers that are CMake projects of their own, so that nothing else needs their libraries."""
import subprocess


def build(source: str, folder: str) -> None:
    for command in (["cmake", "-S", source, "-B", folder, "-G", "Ninja",
                     "-D", "CMAKE_BUILD_TYPE=Release"], ["cmake", "--build", folder]):
        done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              check=False)
        if done.returncode != 0:
            raise RuntimeError(f"{source} cannot be built:\n{done.stdout}")
