#include <coracle/raft/release.h>

#include <coracle/raft/advice/program_name.h>

namespace coracle::raft {

std::string to_string(const Release& release) {
  std::string text = "release " + std::to_string(release.number);
  if (release.behaviour > 1) text += ", behaviour " + std::to_string(release.behaviour);
  return text;
}

std::string advice_for(const Release& known, const Release& needed) {
  if (needed.number > known.number) {
    return "it needs a program that knows release " + std::to_string(needed.number) +
           " of Coracle, and this one knows releases up to " + std::to_string(known.number) +
           named(": start a newer program (`coracle --version` shows the release that it knows)");
  }
  return "it needs a program that knows behaviour " + std::to_string(needed.behaviour) +
         " of its service, and this one knows behaviours up to " + std::to_string(known.behaviour) +
         ": start the newer version of the service";
}

}  // namespace coracle::raft
