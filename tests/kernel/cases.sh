# The cases of tests/kernel/run, with the functions of init. Each makes one kind of write fail, and
# leaves a running server on a volume that works again.

begin() {
  start "for the first time"
  store before 1
}

# The server ends. Its next start finds the batch in the page cache, but not on the disk.
case_append() {
  begin
  fill_pool 0
  try_to_store unlucky 5000
  await_end
  free_pool_after_failure
  start "after the failure"
}

# The next segment is made when a quarter of the current segment's 16 MiB is used. It is filled with
# zeros only while batches are smaller than 64 KiB. The server must go on.
case_zeros() {
  begin
  for number in $(seq 69); do store "small$number" 60000; done
  fill_pool 300
  store last_of_the_quarter 60000
  await "a write that fails" disk_has_failed
  sleep 3  # the rest of that write fails, too, and the server may try again
  free_pool_after_failure
  is_running || fail "the server has ended: $(tail -n 1 /log)"
  grep -q event=disk_is_full /log || fail "the server has not logged the failure"
  await "the next segment" grep -q event=disk_has_space_again /log
  for number in $(seq 15); do store large 1000000; done  # into the blocks whose zeros have failed
}

# A command has at most 1 MiB, and a batch goes through the page cache if it has over 4 MiB. So commands
# gather behind a small batch, which waits for the frozen file system.
case_large() {
  local first
  server_flags="--election-timeout 10m-20m"  # a leader steps down if its disk stalls for that long
  begin
  first=$(last_index)
  fill_pool 8
  fsfreeze --freeze /volume
  try_to_store small 1 &
  await "the small command" log_reaches $((first + 1))
  for number in $(seq 5); do try_to_store "unlucky$number" 1000000 & done
  await "the large commands" log_reaches $((first + 6))
  fsfreeze --unfreeze /volume
  await_end
  free_pool_after_failure
  server_flags=
  start "after the failure"
}

last_index() { coracle status "$address" 2>/dev/null | sed -n 's/.* last_index=\([0-9]*\).*/\1/p'; }
log_reaches() { [ "$(last_index)" = "$1" ]; }

# Only the first save needs space: later saves overwrite the same blocks.
case_hard_state() {
  mkdir /volume/data
  echo 1 >/volume/data/LOCK
  fill_pool 1  # for the lock file
  launch
  await_end
  grep -q hard_state /log || fail "the failure has not hit hard_state: $(tail -n 1 /log)"
  free_pool_after_failure
  begin
}

# The server must go on, and its next attempt must give a snapshot that survives the remount.
case_snapshot() {
  begin
  store large 500000
  fill_pool 8
  take_snapshot
  await "a write that fails" disk_has_failed
  await "a warning" grep -q event=snapshot_failed /log
  free_pool_after_failure
  take_snapshot
  await "the snapshot" grep -q event=took_snapshot /log
}

# The MessagePack-RPC request [0, 1, "coracle.take_backup", []]. The connection stays open for the answer.
take_snapshot() {
  { printf '\224\000\001\263coracle.take_backup\220'; sleep "$patience"; } |
    nc "${address%:*}" "${address#*:}" >/dev/null &
}
