#include <coracle/raft/disk/log_scan.h>

#include <algorithm>

#include <coracle/raft/disk/release_0_0.h>
#include <coracle/runtime/check.h>

namespace coracle::raft {
namespace {

constexpr std::string_view kForget =
    ". Without it this server could forget what it has acknowledged: leave this server off (see "
    "\"Lost disk\" in docs/operate/cluster.md)";
constexpr std::string_view kVoteTwice =
    ". With it this server could vote twice in a term: leave this server off (see \"Lost disk\" in "
    "docs/operate/cluster.md)";

}  // namespace

bool LogScan::add(std::string_view name, std::span<const std::byte> file) {
  CORACLE_CHECK(refusal_.empty(), "a scan must end with the first refusal");
  std::string why;
  const auto header = read_segment_header(file, why);
  if (!header) return refuse(name, 0, "does not begin a valid segment: " + why);
  if (!check_header(name, *header)) return false;
  headers_.push_back(*header);
  return walk(name, file);
}

bool LogScan::walk(std::string_view name, std::span<const std::byte> file) {
  bool has_records = false;
  const SegmentTail tail =
      scan_segment(file, headers_.back(), [&](const LogRecord& record, std::size_t at) {
        if (!refusal_.empty()) return;
        has_records = true;
        // A segment is begun only when everything before it is synced.
        if (tail_.torn()) {
          refuse(current_name_, tail_.end,
                 "is damaged: " + std::string(name) + " was written after it");
          return;
        }
        take(name, record, at);
      });
  if (!refusal_.empty()) return false;
  if (tail.is_later) {
    return refuse(name, tail.end,
                  "is a record of a later release of Coracle, whose program must be used here");
  }
  if (tail.survivor) {
    return refuse(name, tail.end,
                  "is damaged: the record at byte " + std::to_string(*tail.survivor) +
                      " was written after it was durable");
  }
  return go_on_at(name, tail, has_records);
}

// Decides whether this is the segment that the next record goes to.
bool LogScan::go_on_at(std::string_view name, const SegmentTail& tail, bool has_records) {
  if (tail.torn() && tail_.torn()) {
    return refuse(current_name_, tail_.end, "is torn, and so is " + std::string(name));
  }
  if (has_records || tail.torn() || headers_.size() == 1) {
    current_ = headers_.back().number;
    current_name_ = name;
    tail_ = tail;
  }
  if (tail.torn()) {
    repairs_.push_back(std::string(name) + " is cut at byte " + std::to_string(tail.end) +
                       ": a crash interrupted a write there");
  }
  return true;
}

bool LogScan::finish(const HardStateRecord& server, LostEnd lost_end) {
  CORACLE_CHECK(refusal_.empty(), "a scan must end with the first refusal");
  if (lacks_beginning_ && (has_entries_ || beginning_segment_ == 0)) {
    return refuse(segment_name(headers_.front().number), 0,
                  "comes without segment " + std::to_string(headers_.front().number - 1) +
                      ", which the log still needs" + std::string(kForget));
  }
  if (!finish_with(server.log)) return false;
  if (lost_end == LostEnd::refuse && !has_its_end(server.log)) return false;
  if (hard_state_.number > server.change) {
    return refuse(hard_state_.name, hard_state_.offset,
                  "was written after change " + std::to_string(hard_state_.number) +
                      " of hard_state, which ends with change " + std::to_string(server.change) +
                      ": hard_state is older than the log" + std::string(kVoteTwice));
  }
  // A term is durable before its entries are written. (T1)
  if (term_.number > server.hard_state.term) {
    return refuse(term_.name, term_.offset,
                  "is of term " + std::to_string(term_.number) + ", but hard_state only of term " +
                      std::to_string(server.hard_state.term) +
                      ": hard_state is older than the log" + std::string(kVoteTwice));
  }
  return true;
}

bool LogScan::forget_before(std::uint64_t first) {
  std::erase_if(headers_, [first](const SegmentHeader& header) { return header.number < first; });
  return beginning_segment_ >= first && (entries_.rows() == 0 || entries_.first_segment() >= first);
}

// Returns whether the log is complete. (D8)
bool LogScan::finish_with(const LogMark& mark) {
  if (mark.made && headers_.empty()) {
    refusal_ = "the log is missing" + std::string(kForget);
    return false;
  }
  if (!mark.made && change_ > 0) {
    return refuse(segment_name(1), kSegmentHeaderBytes,
                  "is a record, but hard_state says that there was no log yet: hard_state is older "
                  "than the log" +
                      std::string(kVoteTwice));
  }
  return true;
}

bool LogScan::has_its_end(const LogMark& mark) {
  if (change_ >= mark.change && !tail_.is_garbled) return true;
  const std::string why = change_ < mark.change
                              ? "is where the log ends, with change " + std::to_string(change_) +
                                    "; hard_state says that change " + std::to_string(mark.change) +
                                    " of the log was durable"
                              : "is damaged: a write that a crash interrupts leaves zeros";
  return refuse(current_name_, tail_.end,
                why + std::string(kForget) +
                    ". If no other server has the data, `restore --until " +
                    std::to_string(terms_.last_index()) + "` goes on without the later entries");
}

bool LogScan::check_header(std::string_view name, const SegmentHeader& header) {
  const auto number = segment_number(name);
  if (!number || *number != header.number) {
    return refuse(name, 0, "was segment " + std::to_string(header.number));
  }
  if (headers_.empty()) {
    lacks_beginning_ = header.number > 1;
  } else if (header.number != headers_.back().number + 1) {
    return refuse(name, 0, "comes without segment " + std::to_string(headers_.back().number + 1));
  }
  if (header.server != server_) {
    return refuse(name, 0, "belongs to server " + std::to_string(header.server));
  }
  if (header.directory != directory_ && !release_0_0::has_written(header, first_release_)) {
    return refuse(name, 0, "comes from another directory of this server");
  }
  return true;
}

void LogScan::take(std::string_view name, const LogRecord& record, std::size_t offset) {
  if (lacks_beginning_) join(record);
  if (const std::string why = misfit(record); !why.empty()) {
    refuse(name, offset, why);
    return;
  }
  change_ = record.change;
  if (record.hard_state > hard_state_.number) {
    hard_state_ = {.number = record.hard_state, .name = std::string(name), .offset = offset};
  }
  if (record.position.term > term_.number && record.kind == RecordKind::entry) {
    term_ = {.number = record.position.term, .name = std::string(name), .offset = offset};
  }
  change_log(record, offset);
  if (lacks_beginning_) settle();
}

void LogScan::change_log(const LogRecord& record, std::size_t offset) {
  if (record.kind == RecordKind::beginning || record.kind == RecordKind::installation) {
    take_beginning(record);
    return;
  }
  if (record.kind == RecordKind::truncation) {
    changes_.erase(changes_.upper_bound(record.position.index), changes_.end());
    terms_.truncate_after(record.position.index);
    entries_.truncate_after(record.position.index);
    return;
  }
  terms_.append(record.position.term);
  entries_.append({.segment = static_cast<std::uint32_t>(headers_.back().number),
                   .offset = static_cast<std::uint32_t>(offset)},
                  record_bytes(record.data.size()));
  last_log_time_ = std::max(last_log_time_, record.log_time);
  committed_ = std::max(committed_, record.committed);
  if (record.entry_kind != EntryKind::configuration) return;
  changes_[record.position.index] = decode_membership(record.data).value_or(Membership());
}

Configurations LogScan::configurations() const {
  Configurations found;
  found.restart_at(beginning_.index, members_);
  for (const auto& [index, membership] : changes_) {
    if (index > beginning_.index) found.append(index, membership);
  }
  return found;
}

// Notes where the log begins now.
void LogScan::take_beginning(const LogRecord& record) {
  members_ = decode_membership(record.data).value_or(Membership());
  last_log_time_ = std::max(last_log_time_, record.log_time);
  beginning_segment_ = headers_.back().number;
  beginning_ = record.position;
  if (record.kind == RecordKind::installation) {
    lacks_beginning_ = false;
    changes_.clear();
  }
  if (record.kind == RecordKind::installation || (lacks_beginning_ && !has_entries_)) {
    terms_ = TermRuns(beginning_);
    entries_.restart_at(beginning_.index);
  } else if (!lacks_beginning_) {
    terms_.begin_at(beginning_);
    entries_.begin_at(beginning_.index);
  }
}

// The first segments were deleted, so the log is known from the first entry on that was found, or
// from the last entry that a truncation kept, if that comes before it. It is complete once it is
// known from where it begins.
void LogScan::join(const LogRecord& record) {
  const bool is_truncation = record.kind == RecordKind::truncation;
  if (is_truncation || record.kind == RecordKind::entry) {
    const LogPosition known = is_truncation
                                  ? record.position
                                  : LogPosition{.term = 0, .index = record.position.index - 1};
    const bool goes_on = has_entries_ && (!is_truncation || known.index > terms_.beginning().index);
    if (!goes_on) {
      terms_ = TermRuns(known);
      changes_.clear();
      entries_.restart_at(known.index);
    }
    has_entries_ = true;
  }
}

void LogScan::settle() {
  if (beginning_segment_ == 0 || !has_entries_) return;
  if (beginning_.index != terms_.beginning().index && !knows(beginning_)) return;
  lacks_beginning_ = false;
  terms_.begin_at(beginning_);
  entries_.begin_at(beginning_.index);
}

// Returns whether the log holds this position, or begins there.
bool LogScan::knows(LogPosition position) const {
  return position.index >= terms_.beginning().index && position.index <= terms_.last_index() &&
         terms_.at(position.index) == position.term;
}

// Returns why no server writes this record after the ones before it; empty if one can.
std::string LogScan::misfit(const LogRecord& record) const {
  if (std::string why = misfit_of_numbers(record); !why.empty()) return why;
  const LogPosition position = record.position;
  if (record.kind == RecordKind::beginning || record.kind == RecordKind::installation) {
    const bool is_unknown =
        lacks_beginning_ && (!has_entries_ || position.index <= terms_.beginning().index);
    // The log of the first release had no configuration: a later one put it before all entries.
    const bool is_first = position == terms_.last() || position == LogPosition{};
    const bool fits = is_unknown || record.kind == RecordKind::installation ||
                      (members_.empty() && !lacks_beginning_ ? is_first : knows(position));
    if (!fits) return "is not where the log can begin";
    return decode_membership(record.data) ? "" : "is a configuration that cannot be read";
  }
  if (record.kind == RecordKind::truncation) {
    if (knows(position)) return {};
    return "keeps entry " + std::to_string(position.index) + " of term " +
           std::to_string(position.term) + ", which is not there";
  }
  if (position.index != terms_.last_index() + 1) {
    return "is entry " + std::to_string(position.index) + " after entry " +
           std::to_string(terms_.last_index());
  }
  const bool is_change = record.entry_kind == EntryKind::configuration;
  if (is_change && !decode_membership(record.data)) return "is a configuration that cannot be read";
  const Term last_term = std::max<Term>(terms_.last().term, 1);
  if (position.term >= last_term) return {};
  return "is of term " + std::to_string(position.term) + " after term " + std::to_string(last_term);
}

std::string LogScan::misfit_of_numbers(const LogRecord& record) const {
  if (record.change <= change_) {
    return "is change " + std::to_string(record.change) + " after change " +
           std::to_string(change_);
  }
  if (record.hard_state >= record.change || record.hard_state < hard_state_.number) {
    return "is change " + std::to_string(record.change) + ", but follows change " +
           std::to_string(record.hard_state) + " of hard_state";
  }
  return {};
}

bool LogScan::refuse(std::string_view name, std::size_t offset, const std::string& why) {
  refusal_ = "byte " + std::to_string(offset) + " of " + std::string(name) + " " + why;
  return false;
}

}  // namespace coracle::raft
