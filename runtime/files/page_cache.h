// After a failed sync, Linux keeps pages in its cache that the disk does not have, and considers
// them written. On ext4, writing and syncing them again can succeed, and still leave zeros on the
// disk. They outlive the process, so whoever continues a file in place must first get rid of them.
#pragma once

#include <coracle/runtime/file.h>
#include <coracle/runtime/task.h>

namespace coracle {

// Syncs the file, and drops it from the page cache, so that reads show what the disk has.
//   Throws, Canceled, Borrows   like File::datasync().
[[nodiscard]] Task<> drop_from_cache(File& file);

}  // namespace coracle
