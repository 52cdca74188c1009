// A handler that sends the files of a directory.
//
//   server.get("/static/{path...}", net::HttpFiles("public"));
#pragma once

#include <string>
#include <utility>

#include <coracle/net/http_request.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

struct HttpFilesOptions {
  // Follows links that lead to a file in the directory, as those of a Kubernetes ConfigMap do. A
  // link to a hidden file still does not exist for clients.
  bool follows_links = false;
  // Does not hide `.well-known` at the top of the directory (RFC 8615), which ACME clients use.
  bool serves_well_known = false;
  // Tells versions of a file apart by their size and time of modification alone. Then copies on
  // several servers have the same ETag. Only if no deployment keeps or sets the times of changed
  // files, as reproducible builds do.
  bool trusts_modification_times = false;
  // Sends `app.js.gz` for `app.js` to clients that accept gzip, unless it is older than `app.js`.
  bool serves_precompressed = false;
};

// The last parameter of the route is the path of the file in the directory. A path that is empty or
// ends with a slash means the file `index.html` there; without the slash, the client is redirected.
//
// No request can reach anything outside of the directory: not with `..`, however it is encoded, and
// not through a link. (The directory itself may be a link.) Unless the options say otherwise, links
// below the directory do not exist for clients. Neither do hidden files and directories: those
// whose names begin with a dot, such as `.git`.
//
// Clients can ask for a part of a file (Range, If-Range), and for a certain version or any other
// one (see HttpRequest::check_preconditions()). A large file is never in memory as a whole.
class HttpFiles {
 public:
  explicit HttpFiles(std::string directory, const HttpFilesOptions& options = {})
      : directory_(std::move(directory)), options_(options) {}

  // Sends the file.
  //   Throws     HttpError(404) if there is none; Error if it cannot be read, or the client leaves.
  Task<> operator()(HttpRequest& request, HttpResponseStream& response) const;

 private:
  std::string directory_;
  HttpFilesOptions options_;
};

}  // namespace coracle::net
