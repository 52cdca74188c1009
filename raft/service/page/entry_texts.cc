#include <coracle/raft/service/page/entry_texts.h>

#include <spdlog/fmt/fmt.h>

#include <coracle/raft/service/text/data_texts.h>

namespace coracle::raft::service_detail {
namespace {

std::string text_of_entry(const Entry& entry, const EntryTexts::DescribeCommand& describe) try {
  if (const auto command = command_in(entry)) {
    return command->size() > kDecodedBytesMax ? fmt::format("({} KB)", command->size() / 1000)
                                              : describe(*command);
  }
  switch (entry.kind) {
    case EntryKind::no_op: return "(empty)";
    case EntryKind::configuration: return "(members)";
    case EntryKind::tick: return "(clock)";
    default: return fmt::format("({})", to_string(entry.kind));
  }
} catch (const std::exception& thrown) {
  return thrown.what();
}

}  // namespace

void EntryTexts::keep(LogPosition position, std::string text, std::int64_t log_time) {
  constexpr std::size_t kTextsMax = 2000;
  if (texts_.size() >= kTextsMax) texts_.erase(texts_.begin());
  texts_[position] = {std::move(text), log_time};
}

void EntryTexts::add(LogIndex index, const Entry& entry) {
  const LogPosition position{.term = entry.term, .index = index};
  const auto known = texts_.find(position);
  if (known == texts_.end() || known->second.second != entry.log_time)
    keep(position, for_page(text_of_entry(entry, describe_)), entry.log_time);
}

std::vector<std::string> EntryTexts::of(const Log& log) {
  std::vector<std::string> texts;
  for (LogIndex index = log.last().index;
       index > log.beginning().index && texts.size() < kCommandsPictured; --index) {
    if (index >= log.first_cached()) add(index, log.entry(index));
    const auto known = texts_.find(log.at(index));
    texts.push_back(known == texts_.end() ? "" : known->second.first);
  }
  return texts;
}

void EntryTexts::complete(ServerPicture& picture) {
  LogPosition position{.index = picture.last};
  for (std::string& text : picture.commands) {
    for (const auto& [first, term] : picture.log) {
      if (first <= position.index) position.term = term;
    }
    if (texts_.contains(position)) {
      text = texts_[position].first;
    } else if (!text.empty()) {
      keep(position, text, 0);
    }
    --position.index;
  }
}

}  // namespace coracle::raft::service_detail
