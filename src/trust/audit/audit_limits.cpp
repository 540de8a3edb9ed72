#include "audit/audit_limits.hpp"

#include <algorithm>
#include <fstream>
#include <span>
#include <system_error>

#include "audit/audit_resume.hpp"
#include "base/json/json.hpp"
#include "base/time/units.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view removed_action = "audit.removed";
constexpr std::uint64_t least_file_bytes = 64 * 1024;

std::uint64_t bytes_of(const fs::path& file) {
  std::error_code error;
  const auto bytes = fs::file_size(file, error);
  return error ? 0 : bytes;
}

std::string first_audit_line(const fs::path& file) {
  std::ifstream in(file, std::ios::binary);
  std::string line;
  std::getline(in, line);
  return in.eof() ? std::string() : line;  // incomplete
}

/// Where the chain stands at the end of a file, from its last line and the first one of the next file. Either may be
/// damaged. None while the next file has no record: the chain must go on from one that stays.
std::optional<AuditLink> last_link(std::string_view own_last, const fs::path& next_file) {
  if (const auto next = first_audit_record(next_file))
    return AuditLink{.seq = next->link.seq - 1, .hash = next->prev};
  const auto own = read_audit_line(own_last);
  return own && !first_audit_line(next_file).empty() ? std::optional(own->link) : std::nullopt;
}

/// The time of the newest record in the first of these files. A time after `now` comes from a clock that was ahead; such
/// a file is at least as old as the files after it.
std::string time_of_newest(std::span<const EarlierAuditFile> files, const std::string& now) {
  for (const EarlierAuditFile& file : files) {
    if (!file.is_own) continue;
    const std::string line = last_audit_line(file.path).value_or("");
    if (line.empty()) break;
    if (time_of_audit_line(line) <= now) return std::string(time_of_audit_line(line));
  }
  return now;
}

}  // namespace

std::uint64_t AuditLimits::file_bytes(std::uint64_t usual) const {
  return bytes == 0 ? usual : std::clamp(bytes / 8, std::min(least_file_bytes, usual), usual);
}

AuditUsage audit_usage(const fs::path& file) {
  std::vector<fs::path> files = rotated_audit_files(file);
  files.push_back(file);
  AuditUsage usage;
  for (const fs::path& one : files) {
    usage.bytes += bytes_of(one);
    if (usage.oldest.empty()) usage.oldest = time_of_audit_line(first_audit_line(one));
  }
  return usage;
}

AuditRecord AuditRemoval::record() const {
  AuditRecord record;
  record.actor = "node";
  record.action = removed_action;
  record.object = file.filename().native();
  record.set_params({{"seq", last.seq}, {"hash", last.hash}, {"limit", limit}}, true);
  return record;
}

std::optional<AuditRemoval> AuditRemoval::read(std::string_view line) {
  if (!line.contains(removed_action)) return std::nullopt;
  const Result<Value> record = json::parse(line);
  if (!record || (*record)["action"] != Value(removed_action) || (*record)["actor"] != Value("node"))
    return std::nullopt;
  const Value& params = (*record)["params"];
  if (params["seq"].kind() != Value::Kind::integer || !params["hash"].is_string() ||
      !params["limit"].is_string() || !(*record)["object"].is_string() || !(*record)["ts"].is_string())
    return std::nullopt;
  return AuditRemoval{
      .file = (*record)["object"].as_string(),
      .last = {.seq = static_cast<std::uint64_t>(params["seq"].as_int()), .hash = params["hash"].as_string()},
      .limit = params["limit"].as_string(),
      .at = (*record)["ts"].as_string()};
}

std::vector<AuditRemoval> audit_files_over(const fs::path& file, const AuditLimits& limits, WallTime now) {
  std::vector<AuditRemoval> over;
  if (limits == AuditLimits{}) return over;
  const std::vector<EarlierAuditFile> files = earlier_audit_files(file).files;
  // The file in use counts as if it were full, since nothing is removed before it is.
  std::uint64_t total = std::max(bytes_of(file), std::min(limits.bytes / 8, AuditLimits::usual_file_bytes));
  for (const EarlierAuditFile& one : files) total += one.is_own ? bytes_of(one.path) : 0;
  const std::string oldest = limits.age.count() > 0 ? rfc3339(now - limits.age) : std::string();
  for (std::size_t i = 0; i < files.size(); ++i) {
    if (!files[i].is_own) continue;
    const fs::path& path = files[i].path;
    const std::optional<AuditLink> last =
        last_link(last_audit_line(path).value_or(""), i + 1 < files.size() ? files[i + 1].path : file);
    if (!last) break;
    AuditRemoval removal{.file = path, .last = *last, .limit = {}};
    if (limits.bytes > 0 && total > limits.bytes)
      removal.limit = "audit.max_size = " + size_text(limits.bytes);
    else if (time_of_newest(std::span(files).subspan(i), rfc3339(now)) < oldest)
      removal.limit = "audit.max_age = " + duration_text(limits.age);
    else
      break;
    total -= std::min(total, bytes_of(path));
    over.push_back(std::move(removal));
  }
  return over;
}

}  // namespace p2p
