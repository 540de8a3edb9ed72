#include "audit/audit_files.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>

#include <zlib.h>

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr unsigned line_buffer_bytes = 8192;
constexpr std::array<std::string_view, 6> unreadable_suffixes{".xz", ".zst", ".bz2", ".lz4", ".lzma", ".Z"};

/// "audit-20261122-0001.jsonl" for "audit.jsonl".
bool is_own_name(const fs::path& file, const fs::path& path) {
  const std::string name = file.filename().native(), prefix = path.stem().native() + "-";
  return name.starts_with(prefix) && name.find_first_of("0123456789", prefix.size()) == prefix.size() &&
         file.extension() == path.extension();
}

/// "audit.jsonl.1", "audit.jsonl-20261122" or "audit.1.jsonl": the log's name with numbers added.
bool is_numbered_name(const fs::path& file, const fs::path& path) {
  const std::string stem = path.stem().native(), extension = path.extension().native();
  std::string rest = file.filename().native();
  if (!rest.starts_with(stem)) return false;
  rest.erase(0, stem.size());
  const std::size_t at = rest.find(extension);
  if (at == std::string::npos) return false;
  rest.erase(at, extension.size());
  return rest.size() > 1 && rest.find_first_of(".-_") == 0 &&
         rest.find_first_not_of("0123456789.-_") == std::string::npos;
}

EarlierAuditFiles list_by_name(const fs::path& path) {
  EarlierAuditFiles found;
  std::error_code error, ignored;
  const fs::path folder = path.has_parent_path() ? path.parent_path() : fs::path(".");
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    const fs::path& file = at->path();
    if (!at->is_regular_file(ignored) || at->file_size(ignored) == 0) continue;
    const bool is_gzip = file.extension() == ".gz";
    if (std::ranges::count(unreadable_suffixes, file.extension().native()) > 0)
      found.has_unreadable = found.has_unreadable || is_numbered_name(file.stem(), path);
    else if (is_own_name(file, path))
      found.files.push_back({.path = file, .is_own = true});
    else if (is_numbered_name(is_gzip ? file.stem() : file, path))
      found.files.push_back({.path = file, .is_gzip = is_gzip});
  }
  std::ranges::sort(found.files, {}, [](const EarlierAuditFile& file) {
    return std::tuple(!file.is_own, file.is_gzip, file.path);
  });
  return found;
}

/// The number of the first intact record among the first lines.
std::optional<std::uint64_t> first_intact_number(const fs::path& file) {
  constexpr int lines_tried = 100;
  auto reader = AuditLineReader::open(file);
  std::string line;
  for (int tried = 0; reader && tried < lines_tried && reader->next(line); ++tried)
    if (const auto seal = read_audit_line(line)) return seal->link.seq;
  return std::nullopt;
}

}  // namespace

EarlierAuditFiles earlier_audit_files(const fs::path& path) {
  EarlierAuditFiles found = list_by_name(path);
  std::set<std::string> first_hashes;  // logrotate has two copies while it copies or compresses
  if (const auto in_use = first_audit_record(path)) first_hashes.insert(in_use->link.hash);
  std::multimap<std::uint64_t, EarlierAuditFile> numbered;
  std::uint64_t number = 0;  // a file without an intact record stays where its name puts it
  for (EarlierAuditFile& file : found.files) {
    file.first = first_audit_record(file.path);
    if (file.first && !first_hashes.insert(file.first->link.hash).second && !file.is_own) continue;
    number = file.first ? file.first->link.seq : first_intact_number(file.path).value_or(number);
    numbered.emplace(number, std::move(file));
  }
  found.files.clear();
  for (auto& entry : numbered) found.files.push_back(std::move(entry.second));
  return found;
}

std::vector<fs::path> rotated_audit_files(const fs::path& path) {
  std::vector<fs::path> own;
  for (const EarlierAuditFile& file : earlier_audit_files(path).files)
    if (file.is_own) own.push_back(file.path);
  return own;
}

std::optional<AuditSeal> first_audit_record(const fs::path& file) {
  auto reader = AuditLineReader::open(file);
  std::string line;
  if (!reader || !reader->next(line) || reader->is_incomplete()) return std::nullopt;
  Result<AuditSeal> seal = read_audit_line(line);
  return seal ? std::optional(*std::move(seal)) : std::nullopt;
}

bool audit_log_contains(const fs::path& path, const AuditLink& link) {
  fs::path file = path;
  if (const auto in_use = first_audit_record(path); !in_use || in_use->link.seq > link.seq)
    for (const EarlierAuditFile& earlier : earlier_audit_files(path).files)
      if (earlier.first && earlier.first->link.seq <= link.seq) file = earlier.path;
  auto reader = AuditLineReader::open(file);
  for (std::string line; reader && reader->next(line);) {
    if (number_of_audit_line(line) != link.seq) continue;
    const Result<AuditSeal> seal = read_audit_line(line);
    if (seal && seal->link == link) return true;
  }
  return false;
}

// ---------------------------------------------------------------- lines

void AuditLineReader::Close::operator()(gzFile_s* file) const noexcept { ::gzclose(file); }

Result<AuditLineReader> AuditLineReader::open(const fs::path& file) {
  gzFile opened = ::gzopen(file.c_str(), "rbe");  // zlib passes other content than gzip through
  if (opened == nullptr) return fail(Errc::unavailable, file.native() + ": cannot be read");
  return AuditLineReader(opened);
}

bool AuditLineReader::fill() {
  position_ = 0;
  buffer_.resize(line_buffer_bytes);
  const int count = file_ == nullptr ? 0 : ::gzread(file_.get(), buffer_.data(), line_buffer_bytes);
  buffer_.resize(static_cast<std::size_t>(std::max(count, 0)));
  if (count > 0 || file_ == nullptr) return count > 0;
  int status = Z_OK;
  (void)::gzerror(file_.get(), &status);
  has_failed_ = status != Z_OK;
  file_.reset();
  return false;
}

bool AuditLineReader::next(std::string& line) {
  line.clear();
  while (line.size() < max_line_bytes) {
    if (position_ == buffer_.size() && !fill()) {
      const bool has_rest = std::exchange(has_failed_, false) || !line.empty();
      is_incomplete_ = is_incomplete_ || has_rest;
      return has_rest;
    }
    const std::size_t feed = buffer_.find('\n', position_), end = std::min(feed, buffer_.size());
    line.append(buffer_, position_, end - position_);
    position_ = std::min(end + 1, buffer_.size());
    if (feed != std::string::npos) break;
  }
  return true;
}

}  // namespace p2p
