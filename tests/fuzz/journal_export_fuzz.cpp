// The output of journalctl. Entries do not depend on how the bytes are split, are bounded, and give valid JSON.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

#include "base/json/json.hpp"
#include "base/log/service_journal.hpp"
#include "records/journal/journal_query.hpp"

namespace {

std::string rows_of(std::string_view bytes, std::size_t piece) {
  p2p::JournalExport parser;
  std::string rows;
  for (std::size_t at = 0; at < bytes.size(); at += piece)
    for (const p2p::JournalEntry& entry : parser.add(bytes.substr(at, piece))) {
      const std::string row = p2p::json::dump(p2p::journal_row(entry, "web-1"));
      if (entry.message.size() > p2p::JournalEntry::max_message || !p2p::json::parse(row)) std::abort();
      rows += row;
      if (const auto line = p2p::JournalledLine::read(entry.service_line)) rows += line->text();
    }
  return rows;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (rows_of(bytes, 1) != rows_of(bytes, size)) std::abort();
  if (const auto line = p2p::JournalledLine::read(bytes)) (void)line->text();
  return 0;
}
