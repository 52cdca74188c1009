"""Disks with a volatile write cache, as files of a FUSE file system, for loop devices.

A power cut keeps what was flushed, and any of the sectors that were written since. All disks lose
their power at the same moment. They are served by a process of their own, which takes orders.
"""

import collections
import errno
import multiprocessing
import os
import random
import signal
import stat
from typing import NamedTuple

import pyfuse3
import trio

DISK_BYTES = 1 << 30  # sparse, in memory
SECTOR_BYTES = 512
BLOCK_BYTES = 4096
FIRST_DISK_INODE = pyfuse3.ROOT_INODE + 1
SHARES_THAT_SURVIVE = (0, 0.3, 0.6, 0.9, 0.98, 1)  # of the cache, in a cut


class Disks:
    """What the test sees of the disks. They are numbered from 0.

    A cut takes four steps: plan_cut() or cut(); await_cut(), from when on no disk answers;
    release(), once the servers are killed; and power_on(), once the file systems are unmounted.
    """

    def __init__(self, folder, count):
        """Must be called before there is a second thread. Raises OSError without FUSE."""
        self.folder = folder
        self.images = [os.memfd_create("disk") for _ in range(count)]
        self.connection, other_end = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(
            target=self.serve, args=(other_end,))
        self.process.start()
        other_end.close()
        try:
            self.connection.recv()
        except EOFError:
            raise OSError("a FUSE file system cannot be mounted") from None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.connection.close()
        self.process.join()

    def serve(self, connection):
        # It must outlive the mounts on its disks, so it ends only when the test hangs up.
        os.setsid()
        for number in (signal.SIGINT, signal.SIGTERM):
            signal.signal(number, signal.SIG_IGN)
        self.connection.close()
        file_system = FileSystem([Disk(image) for image in self.images], connection)
        try:
            pyfuse3.init(file_system, str(self.folder), {"fsname=disks"})
        except RuntimeError:
            return  # libfuse has said why
        try:
            connection.send("mounted")
            trio.run(file_system.run)
        finally:
            pyfuse3.close()

    def path(self, disk):
        return self.folder / str(disk)

    def erase(self, disk):
        """Returns a path to the empty disk that bypasses its cache, for mkfs."""
        self.connection.send(("flush",))
        self.connection.recv()
        os.ftruncate(self.images[disk], 0)
        os.ftruncate(self.images[disk], DISK_BYTES)
        return f"/proc/{os.getpid()}/fd/{self.images[disk]}"

    def fail_write(self, after_writes):
        """A single write fails with EIO, unless the power is cut first."""
        self.connection.send(("fail_write", after_writes))

    def plan_cut(self, after_operations, at_flush):
        """Writes and flushes count as operations. Just before a flush, the cache holds the most."""
        self.connection.send(("plan_cut", after_operations, at_flush))

    def cut(self):
        self.connection.send(("cut",))

    def await_cut(self):
        self.connection.recv()

    def release(self):
        """The disks answer again, so that they can be unmounted, but keep nothing."""
        self.connection.send(("release",))

    def power_on(self, seed):
        """Returns counts of what has happened since the last call."""
        self.connection.send(("power_on", seed))
        return self.connection.recv()


class Write(NamedTuple):
    offset: int
    old: bytes
    new: bytes  # empty if the power was off already


class Disk:
    """Its image has all writes. Those in the cache can be undone."""

    def __init__(self, image):
        self.image = image
        self.cache = []

    def read(self, offset, size):
        return os.pread(self.image, size, offset)

    def write(self, offset, data, has_power):
        self.cache.append(Write(offset, self.read(offset, len(data)), data if has_power else b""))
        os.pwrite(self.image, data, offset)

    def flush(self):
        self.cache.clear()

    def lose_cache(self, draw):
        """Keeps random sectors or blocks. Returns how many sectors are lost."""
        for write in reversed(self.cache):
            os.pwrite(self.image, write.old, write.offset)
        share = draw.choice(SHARES_THAT_SURVIVE)
        unit = draw.choice((SECTOR_BYTES, SECTOR_BYTES, BLOCK_BYTES))
        lost_bytes = 0
        for write in self.cache:
            for start in range(0, len(write.new), unit):
                piece = write.new[start:start + unit]
                if draw.random() < share:
                    os.pwrite(self.image, piece, write.offset + start)
                else:
                    lost_bytes += len(piece)
        self.cache.clear()
        return lost_bytes // SECTOR_BYTES


class FileSystem(pyfuse3.Operations):
    """One file for each disk. A loop device turns a flush into an fsync of its file."""

    def __init__(self, disks, connection):
        super().__init__()
        self.disks = dict(enumerate(disks, FIRST_DISK_INODE))
        self.connection = connection
        self.counts = collections.Counter()
        self.has_power = True
        self.released = trio.Event()
        self.operations_until_cut = None
        self.cuts_at_flush = False
        self.writes_until_failure = None

    async def run(self):
        async with trio.open_nursery() as nursery:
            nursery.start_soon(pyfuse3.main)
            await self.take_orders()
            nursery.cancel_scope.cancel()

    # ---- The orders of Disks ----

    async def take_orders(self):
        while True:
            await trio.lowlevel.wait_readable(self.connection.fileno())
            try:
                name, *arguments = self.connection.recv()
                getattr(self, f"on_{name}")(*arguments)
            except (EOFError, ConnectionError):
                return

    def on_flush(self):
        for disk in self.disks.values():
            disk.flush()
        self.connection.send("flushed")

    def on_fail_write(self, after_writes):
        self.writes_until_failure = after_writes

    def on_plan_cut(self, after_operations, at_flush):
        self.operations_until_cut, self.cuts_at_flush = after_operations, at_flush

    def on_cut(self):
        if self.has_power:
            self.has_power = False
            self.connection.send("cut")

    def on_release(self):
        self.released.set()

    def on_power_on(self, seed):
        draw = random.Random(seed)
        for disk in self.disks.values():
            self.counts["lost sectors"] += disk.lose_cache(draw)
        self.has_power, self.released = True, trio.Event()
        self.operations_until_cut = self.writes_until_failure = None
        self.connection.send(self.counts)
        self.counts.clear()

    # ---- The requests of the kernel ----

    async def lookup(self, parent_inode, name, ctx=None):
        if not name.isdigit() or FIRST_DISK_INODE + int(name) not in self.disks:
            raise pyfuse3.FUSEError(errno.ENOENT)
        return await self.getattr(FIRST_DISK_INODE + int(name))

    async def getattr(self, inode, ctx=None):
        attributes = pyfuse3.EntryAttributes()
        attributes.st_ino = inode
        attributes.st_mode = stat.S_IFREG | 0o600 if inode in self.disks else stat.S_IFDIR | 0o700
        attributes.st_size = DISK_BYTES
        return attributes

    async def open(self, inode, flags, ctx):
        return pyfuse3.FileInfo(fh=inode, direct_io=True)  # the page cache would survive a cut

    async def read(self, inode, offset, size):
        return self.disks[inode].read(offset, size)

    async def write(self, inode, offset, data):
        await self.begin_operation(is_flush=False)
        if self.has_power and self.writes_until_failure is not None:
            self.writes_until_failure -= 1
            if self.writes_until_failure < 0:
                self.writes_until_failure = None
                self.counts["failed writes"] += 1
                raise pyfuse3.FUSEError(errno.EIO)
        self.disks[inode].write(offset, data, self.has_power)
        return len(data)

    async def fsync(self, inode, datasync):
        await self.begin_operation(is_flush=True)
        if self.has_power:
            self.disks[inode].flush()

    async def begin_operation(self, is_flush):
        """After a cut, an answer must wait until no server can act on it."""
        if self.operations_until_cut is not None:
            self.operations_until_cut -= 1
            if self.operations_until_cut < 0 and (is_flush or not self.cuts_at_flush):
                self.on_cut()
        if not self.has_power:
            await self.released.wait()
