#include "state/journal.hpp"

#include <algorithm>

namespace p2p {

Result<Array> Journal::parse(std::string_view text, const json::Limits& limits) {
  Array entries;
  while (entries.empty() || text.contains('\n')) {
    std::string_view line = text.substr(0, text.find('\n'));
    // After a power failure, the blocks that were not written read as zeros.
    if (!entries.empty() && line.size() + 1 == text.size() && line.contains('\0')) break;
    Result<Value> entry = json::parse(line, limits);
    if (!entry && entries.empty()) {  // an editor may have indented the document
      line = text;
      entry = json::parse(line, limits);
    }
    if (!entry) return fail(std::move(entry.error()));
    entries.push_back(*std::move(entry));
    text.remove_prefix(std::min(text.find_first_not_of('\n', line.size()), text.size()));
  }
  return entries;
}

Result<void> Journal::replace(std::string document) {
  document += '\n';
  Result<void> written =
      document.size() > StateDir::max_file_bytes
          ? fail(Errc::too_large,
                 file_ + ": would exceed 16 MiB, the limit for a file in the state directory")
          : state_->write(file_, document);
  size_ = document.size();
  max_size_ = written ? std::min(2 * size_, StateDir::max_file_bytes) : 0;
  return written;
}

Result<void> Journal::append(std::string change) {
  change += '\n';
  Result<void> written = state_->append(file_, size_, change);
  size_ += change.size();
  if (!written) max_size_ = 0;
  return written;
}

}  // namespace p2p
