# For scripts that run several steps, each of which ends with a line `N passed, N failed`: tests/long,
# .ci/run and .ci/release. The output of each step starts with the step's name, so the only line of
# that form is the last one, which counts everything.
passed=0
failed=0
failed_steps=()
logs=$(mktemp -d)
trap 'rm -rf "$logs"' EXIT

# step NAME COMMAND...: runs a command, and adds its counts. Without counts, it has failed.
step() {
  local name=$1 began=$SECONDS failed_before=$failed status counted
  shift
  echo "$name: $*"
  "$@" 2>&1 </dev/null | tee "$logs/$name" | sed -u "s/^/$name | /"
  status=${PIPESTATUS[0]}
  counted=$(grep -aE '^[0-9]+ passed, [0-9]+ failed$' "$logs/$name" | tail -n 1)
  if [[ $counted =~ ^([0-9]+)\ passed,\ ([0-9]+)\ failed$ ]]; then
    passed=$((passed + BASH_REMATCH[1]))
    failed=$((failed + BASH_REMATCH[2]))
    [ "$status" -eq 0 ] || [ "${BASH_REMATCH[2]}" -gt 0 ] || failed=$((failed + 1))
  else
    failed=$((failed + 1))
  fi
  [ "$failed" -eq "$failed_before" ] || failed_steps+=("$name")
  echo "$name: took $((SECONDS - began)) s"
}

# one_check COMMAND...: runs a command, and counts it as one check.
one_check() {
  if "$@"; then echo "1 passed, 0 failed"; else echo "0 passed, 1 failed"; fi
}

# same_histories FOLDER [EMULATOR]: one seed, one history, with every compiler and processor.
# Compares the hashes that this build prints with those of build/release.
same_histories() {
  local program=(tests/raft/raft_sim_tests --gtest_filter='Determinism.*')
  "build/release/${program[@]}" | grep '^seed=' >"$logs/hashes.release"
  "${@:2}" "$1/${program[@]}" | grep '^seed=' >"$logs/hashes.other"
  [ "$(wc -l <"$logs/hashes.other")" -eq 50 ] && diff "$logs"/hashes.{release,other} && return
  echo "the histories of $1 differ from those of build/release"
  return 1
}

# Prints the totals, and ends the script.
finish() {
  local name
  echo "all steps took $SECONDS s"
  for name in "${failed_steps[@]}"; do  # ctest's list, which is far up in a long output
    sed -n "/^The following tests FAILED:/,/^Errors while/s/^\t */$name: failed: /p" "$logs/$name"
  done
  [ "$failed" -eq 0 ] || echo "failed steps: ${failed_steps[*]}"
  echo "$passed passed, $failed failed"
  exit $((failed > 0))
}
