// A string that JSON carries exactly, even if it is not UTF-8.
//
//   struct File { net::BinaryString data; };  // {"data":"text"}, {"data":{"base64":"/w=="}}
#pragma once

#include <string>
#include <utility>

#include <coracle/net/codec.h>

namespace coracle::net {

// In MessagePack it is a plain string, so it can replace one in stored data and in RPC. In JSON, a
// map is an array of pairs if one of its keys is such a string and is not UTF-8.
class BinaryString : public std::string {
 public:
  using std::string::string;
  BinaryString() = default;
  // NOLINTNEXTLINE(google-explicit-constructor): it stands for its string
  BinaryString(std::string bytes) : std::string(std::move(bytes)) {}
};

template <>
struct Codec<BinaryString> : Codec<std::string> {};

}  // namespace coracle::net
