// Stores the server's identity, its term and its vote on disk. (V2, D1 to D10)
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <coracle/raft/disk/hard_state.h>
#include <coracle/raft/types.h>
#include <coracle/runtime/directory_lock.h>
#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>

namespace coracle::raft {

// The lock of the directory and its file `hard_state` (hard_state.h). Belongs to one loop.
class HardStateFile {
 public:
  // Opens the directory, and makes it if there is none. When this returns, the record that was
  // found has been written again and synced (D10). A new directory gets the number `new_directory`,
  // or a random one if that is 0. A file of the first release stays as it is until start(), which
  // replaces it: so that release's program can still be used if something else is wrong.
  //   Throws     Error when the disk fails, or another process uses the directory. MustNotRun when
  //              the server must not start on this directory: it is damaged and cannot be repaired,
  //              belongs to another server, or has a log but no hard_state.
  //   Canceled   throws once operations in progress have ended. The directory may be opened again.
  //   Requires   a current loop; self != kNobody.
  [[nodiscard]] static Task<HardStateFile> open(std::string_view directory, ServerId self,
                                                std::uint64_t new_directory = 0);

  // Begins an incarnation: counts this start, and draws its random number.
  //   Returns    when this would survive any crash.
  //   Throws, Canceled   like save().
  //   Requires   that it is called once, before the first save.
  [[nodiscard]] Task<> start(LogMark log);

  // Returns    everything that would survive a crash now.
  [[nodiscard]] const HardStateRecord& record() const { return newest_; }
  [[nodiscard]] const std::string& directory() const { return directory_; }

  // Return     term and vote, and the number of the last change included.
  [[nodiscard]] const HardState& hard_state() const { return newest_.hard_state; }
  [[nodiscard]] ChangeNumber change() const { return newest_.change; }

  // Returns    the damage that was found and repaired, one sentence each.
  [[nodiscard]] const std::vector<std::string>& repairs() const { return repairs_; }

  // Returns    when the name of the directory would survive any crash.
  //   Throws     Error when the disk fails.
  [[nodiscard]] Task<> sync_name() const;

  // Returns    whether somebody has deleted or moved the file or its directory, or has put another
  //            directory in its place. False for a copy of this one, and if the disk does not tell.
  [[nodiscard]] Task<bool> is_gone() const;

  // From the next save on, binaries before 0.3 refuse the file.
  void need_release_3() { newest_.needs_release_3 = true; }

  // Stores term and vote as one record, with the number of the last change in it, and how far the
  // log is durable.
  //   Returns    when the record would survive any crash.
  //   Throws     Error when the disk fails. The state of the disk is unknown then, and a second try
  //              might report success for bytes that are lost: so every later save fails, too.
  //              (D3, B56)
  //   Canceled   throws. Either the previous record or this one may be stored; every later save
  //              fails, as after a failure.
  //   Requires   no other save in progress; change > change(); that `log_change` is durable.
  [[nodiscard]] Task<> save(HardState hard_state, ChangeNumber change, ChangeNumber log_change);
  // The same for the latest starts of peers.
  [[nodiscard]] Task<> save(const std::vector<KnownStart>& starts, ChangeNumber change,
                            ChangeNumber log_change);

  // Ends an incarnation: records how far the log is durable, in all four slots. So no damage can
  // pass for a torn write at the next start. (D4)
  //   Throws, Canceled   like save().
  //   Requires   no save in progress, and none that has failed; one may have been canceled.
  [[nodiscard]] Task<> stop(ChangeNumber log_change);

 private:
  friend class DiskStorage;  // for open_to_copy()

  HardStateFile(std::string directory, DirectoryLock lock, File file, HardStateRecord newest)
      : directory_(std::move(directory)),
        lock_(std::move(lock)),
        file_(std::move(file)),
        newest_(std::move(newest)) {}

  static Task<HardStateFile> open_path(std::string path, ServerId self,
                                       std::uint64_t new_directory);
  // Writes nothing, and every save fails.
  static Task<HardStateFile> open_to_copy(std::string path, ServerId self);
  static Task<HardStateFile> make(DirectoryLock lock, std::string path, HardStateRecord first);
  static Task<File> write_file(std::string directory, HardStateRecord record);
  static Task<HardStateFile> recover(DirectoryLock lock, std::string path, ServerId self);
  [[nodiscard]] HardStateRecord next(ChangeNumber change, ChangeNumber log_change) const;
  [[nodiscard]] Task<> replace_by(HardStateRecord record);
  [[nodiscard]] Task<> write_and_sync(SlotWrite slots);

  std::string directory_;
  DirectoryLock lock_;
  File file_;
  HardStateRecord newest_;
  std::vector<std::string> repairs_;
  bool must_be_replaced_ = false;  // the whole file, because it is of the first release
  bool failed_ = false;
};

}  // namespace coracle::raft
