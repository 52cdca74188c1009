// A handler that sends the files of a directory.
//
//   server.get("/static/{path...}", net::HttpFiles("public"));
#pragma once

#include <string>
#include <utility>

#include <coracle/net/http_request.h>
#include <coracle/runtime/task.h>

namespace coracle::net {

// The last parameter of the route is the path of the file in the directory. A path that is empty or
// ends with a slash means the file `index.html` there.
//
// No request can reach anything outside of the directory: not with `..`, however it is encoded, and
// not through a link, since links below the directory do not exist for clients. (The directory
// itself may be a link.) Neither do files and directories whose names begin with a dot, such as
// `.git`.
//
// Clients can ask for a part of a file (Range, If-Range), and for a certain version or any other
// one (see HttpRequest::check_preconditions()). A large file is never in memory as a whole.
class HttpFiles {
 public:
  explicit HttpFiles(std::string directory) : directory_(std::move(directory)) {}

  // Sends the file.
  //   Throws     HttpError(404) if there is none; Error if it cannot be read, or the client leaves.
  Task<> operator()(HttpRequest& request, HttpResponseStream& response) const;

 private:
  std::string directory_;
};

}  // namespace coracle::net
