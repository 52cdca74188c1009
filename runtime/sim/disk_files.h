// The file system of a simulated disk: performs each FileCall, with the results of Linux on ext4.
// Does not deal with time or faults. Internal to Disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <coracle/runtime/core/file_request.h>
#include <coracle/runtime/random.h>
#include <coracle/runtime/sim/disk_tree.h>

namespace coracle::sim {

class DiskFiles {
 public:
  explicit DiskFiles(Random& random) : random_(random) {}

  runtime_detail::FileResult perform(const FileCall& call, int pid);
  // Returns    whether it is a datasync that stores a sector for the first time.
  [[nodiscard]] bool syncs_new_sectors(const FileCall& call, int pid);
  // Applies the partial effects of an operation that fails because of the disk.
  void fail(const FileCall& call, int pid);
  // Applies the partial effects of an operation whose process dies during it.
  //   Returns    how much took effect, which is random: "nothing", "part", "all".
  std::string_view interrupt(const FileCall& call, int pid);

  void close(int descriptor);
  void end_process(int pid);
  [[nodiscard]] std::size_t open_descriptors() const { return descriptors_.size(); }

  // Calls `kept` for each file that had unsynced changes, and says which of them were kept.
  void lose_power(const std::function<void(const std::string& path, std::string_view kept)>& kept);

  void set_capacity(std::optional<std::uint64_t> bytes) { capacity_ = bytes; }

  [[nodiscard]] Tree& tree() { return tree_; }
  [[nodiscard]] const Tree& tree() const { return tree_; }

 private:
  struct Descriptor {
    NodeRef node = nullptr;
    int pid = 0;
    bool writable = false;
    bool locks = false;  // holds the lock of its file
    bool shares_lock = false;
  };

  // ---- By path: disk_files.cc ----
  runtime_detail::FileResult open(const std::string& path, OpenMode mode, int pid);
  runtime_detail::FileResult open_below(const std::string& directory, const std::string& path,
                                        int pid);
  runtime_detail::FileResult lock(const std::string& path, bool only_reads, int pid);
  runtime_detail::FileResult rename(const std::string& from, const std::string& to);
  runtime_detail::FileResult remove(const std::string& path);
  runtime_detail::FileResult remove_tree(const std::string& path, std::uint64_t left);
  runtime_detail::FileResult make_directory(const std::string& path);
  runtime_detail::FileResult make_temporary_directory(const std::string& prefix, std::string& path);
  runtime_detail::FileResult list_directory(const std::string& path,
                                            std::vector<std::string>& names) const;
  runtime_detail::FileResult sync_directory(const std::string& path);
  [[nodiscard]] runtime_detail::FileResult exists(const std::string& path) const;
  runtime_detail::FileResult follow_links(const std::string& path, std::string& target) const;
  [[nodiscard]] runtime_detail::FileResult disk_use(const std::string& path,
                                                    DiskSpace* space) const;

  // ---- By descriptor: disk_descriptors.cc ----
  // Returns    the open descriptor of that process; nullptr if it has no such descriptor.
  Descriptor* find(int descriptor, int pid);
  runtime_detail::FileResult read(const FileCall& call, int pid);
  // Returns    the same write, with the offset of the end of its file.
  FileCall at_end(FileCall call, int pid);
  runtime_detail::FileResult write(const FileCall& call, int pid);
  // Writes a random number of the first sectors, as far as there is space.
  void write_part(const FileCall& call, int pid);
  runtime_detail::FileResult size(int descriptor, int pid);
  runtime_detail::FileResult modified(int descriptor, int pid);
  runtime_detail::FileResult truncate(int descriptor, std::uint64_t bytes, int pid);
  runtime_detail::FileResult allocate(const FileCall& call, int pid);
  runtime_detail::FileResult datasync(const FileCall& call, int pid);
  // Return     how many sectors are free, and how many are used.
  [[nodiscard]] std::uint64_t free_sectors() const;
  [[nodiscard]] std::uint64_t used_sectors() const;

  Random& random_;
  Tree tree_;
  std::map<int, Descriptor> descriptors_;
  int last_descriptor_ = 2;  // 0, 1 and 2 are the standard streams
  std::optional<std::uint64_t> capacity_;
};

}  // namespace coracle::sim
