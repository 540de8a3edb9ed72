#include "records/journal/journal_export.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/log/service_journal.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_field_name = 64;                      // as in journald
constexpr std::int64_t max_entry_time = 7'258'118'400'000'000;  // the year 2200, which WallTime can hold

std::optional<std::int64_t> field_number(std::string_view text, std::int64_t most) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end != text.end() || number < 0 || number > most) return std::nullopt;
  return number;
}

}  // namespace

std::vector<JournalEntry> JournalExport::add(std::string_view bytes) {
  std::vector<JournalEntry> entries;
  while (!bytes.empty()) {
    std::size_t used = 1;
    if (part_ == Part::name) {
      read_name(bytes.front(), entries);
    } else if (part_ == Part::length) {
      read_length(bytes.front());
    } else if (part_ == Part::binary) {
      used = std::min<std::uint64_t>(left_, bytes.size());
      keep(bytes.substr(0, used));
      left_ -= used;
      if (left_ == 0) part_ = Part::text;  // only the line feed remains
    } else {
      used = std::min(bytes.find('\n'), bytes.size());
      keep(bytes.substr(0, used));
      if (used < bytes.size()) {
        end_field();
        ++used;
      }
    }
    bytes.remove_prefix(used);
  }
  return entries;
}

void JournalExport::read_name(char c, std::vector<JournalEntry>& entries) {
  const bool is_of_name = (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  if (c == '\n' && name_.empty())
    end_entry(entries);
  else if (c == '\n')
    part_ = Part::length;
  else if (c == '=')
    part_ = Part::text;
  else if (is_of_name && name_.size() < max_field_name)
    name_ += c;
  else
    part_ = Part::skipped_line;
}

/// 64 bits, little-endian.
void JournalExport::read_length(char c) {
  left_ |= std::uint64_t{static_cast<unsigned char>(c)} << (8 * length_bytes_);
  length_bytes_ = (length_bytes_ + 1) % 8;
  if (length_bytes_ == 0) part_ = Part::binary;
}

void JournalExport::keep(std::string_view bytes) {
  std::size_t most = name_ == "MESSAGE" ? JournalEntry::max_message : JournalEntry::max_field;
  if (name_ == "P2P_LINE") most = JournalledLine::max_bytes;
  value_ += bytes.substr(0, most - value_.size());
  size_ += bytes.size();
}

void JournalExport::end_field() {
  const std::string name = std::exchange(name_, {});
  std::string value = std::exchange(value_, {});
  const std::uint64_t size = std::exchange(size_, 0);
  if (std::exchange(part_, Part::name) == Part::skipped_line) return;
  if (name == "MESSAGE") entry_.message_bytes = size;
  if (name == "__REALTIME_TIMESTAMP") entry_.time = field_number(value, max_entry_time).value_or(0);
  if (name == "_PID") entry_.pid = field_number(value, INT32_MAX);
  if (name == "PRIORITY")
    if (const auto priority = field_number(value, 7)) entry_.priority = static_cast<int>(*priority);
  const std::pair<std::string_view, std::string*> texts[] = {{"__CURSOR", &entry_.cursor},
                                                             {"MESSAGE", &entry_.message},
                                                             {"P2P_LINE", &entry_.service_line},
                                                             {"_SYSTEMD_UNIT", &entry_.unit},
                                                             {"SYSLOG_IDENTIFIER", &entry_.identifier},
                                                             {"_SYSTEMD_SLICE", &entry_.slice},
                                                             {"_COMM", &claims_.program},
                                                             {"_UID", &claims_.uid},
                                                             {"UNIT", &claims_.by_systemd},
                                                             {"COREDUMP_UNIT", &claims_.by_root},
                                                             {"OBJECT_SYSTEMD_UNIT", &claims_.by_root}};
  for (const auto& [known, text] : texts)
    if (name == known) return text->swap(value);
}

void JournalExport::end_entry(std::vector<JournalEntry>& entries) {
  JournalEntry entry = std::exchange(entry_, {});
  const Claims claims = std::exchange(claims_, {});
  if (entry.cursor.empty()) return;
  if (entry.identifier.empty()) entry.identifier = claims.program;
  if (claims.uid == "0") entry.about_unit = claims.by_root;
  if (entry.pid == 1 && !claims.by_systemd.empty()) entry.about_unit = claims.by_systemd;
  entries.push_back(std::move(entry));
}

}  // namespace p2p
