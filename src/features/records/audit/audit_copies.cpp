#include "records/audit/audit_copies.hpp"

#include <algorithm>
#include <ranges>

#include <fcntl.h>
#include <unistd.h>

#include "audit/audit_files.hpp"
#include "audit/audit_reader.hpp"
#include "base/files/disk_wait.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/threads/pool_job.hpp"
#include "state/disk_space.hpp"

namespace p2p {
namespace {

constexpr std::string_view copies_folder = "audit-copies";
constexpr std::uint64_t records_per_request = 200;
constexpr std::size_t max_copied_bytes = std::size_t{4}
                                         << 20;  // of one response, unless a single record is longer
/// {"after": NUMBER} gets {"lines": the records after it, "last": the number of the last of them, "newest"}.
constexpr PeerRoute records_route{.verb = "POST",
                                  .pattern = "/peer/audit/records",
                                  .scope = "admin:access",
                                  .max_response = 4 * max_copied_bytes,
                                  .response_limits = {.string = 2 * max_copied_bytes}};

std::uint64_t record_number_in(const Value& value) {
  return value.kind() == Value::Kind::integer && value.as_int() > 0
             ? static_cast<std::uint64_t>(value.as_int())
             : 0;
}

std::uint64_t number_of_record(std::string_view line) {
  return record_number_in(json::parse(line).value_or(Value())["seq"]);
}

Result<Value> records_after(const std::filesystem::path& log, std::uint64_t after, std::uint64_t newest) {
  std::uint64_t last = std::min(newest, after + records_per_request), copied = after;
  const Result<AuditPage> page = read_audit_page(log, {.before = last + 1, .limit = last - after});
  if (!page) return fail(page.error());
  std::string lines;
  for (const std::string& line : std::views::reverse(page->lines)) {
    const std::uint64_t number = number_of_record(line);
    if (number <= after) continue;
    if (lines.size() >= max_copied_bytes) {
      last = copied;
      break;
    }
    lines += line + '\n';
    copied = number;
  }
  return Value{{"lines", std::move(lines)}, {"last", last}, {"newest", newest}};
}

std::uint64_t last_record_in(const std::filesystem::path& copy) {
  Result<AuditLineReader> reader = AuditLineReader::open(copy);
  std::string line, last, before_last;
  while (reader && reader->next(line)) before_last = std::exchange(last, line);
  const std::uint64_t number = number_of_record(last);
  return number != 0 ? number : number_of_record(before_last);  // a crash may have cut off the last one
}

/// Writes all of `lines`, or nothing.
Result<void> append_to_copy(const std::string& path, std::string lines) {
  std::error_code error;
  if (std::filesystem::file_size(path, error) >= AuditCopies::max_bytes && !error)
    std::filesystem::rename(path, path + ".1", error);
  const UniqueFd file(::open(path.c_str(), O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!file) return system_failure(path, "open");
  const off_t end = ::lseek(file.get(), 0, SEEK_END);
  if (end > 0 && read_at(file.get(), static_cast<std::uint64_t>(end) - 1, 1, path).value_or("") != "\n")
    lines.insert(0, "\n");
  if (auto written = write_all(file.get(), lines, path); !written) {
    [[maybe_unused]] const int undone = ::ftruncate(file.get(), end);
    return written;
  }
  const DiskWait wait(path);
  if (::fdatasync(file.get()) != 0) return system_failure(path, "fdatasync");
  return {};
}

}  // namespace

AuditCopies::AuditCopies(NodeContext& node) : node_(node) {
  node.peers.handle(records_route, std::bind_front(&AuditCopies::send_records, this));
}

void AuditCopies::send_records(const PeerCall& call, NodeDone reply) {
  if (std::ranges::count(node_.leadership.other_coordinators(), call.from.subject) == 0)
    return reply(fail(Errc::conflict, "only coordinators copy audit records from each other"));
  const std::uint64_t newest = node_.audit.head().seq;
  std::uint64_t after = record_number_in(call.body["after"]);
  if (after == newest) return reply(Value{{"lines", ""}, {"last", newest}, {"newest", newest}});
  if (after == 0 || after > newest)
    after = newest - std::min(newest, first_records);  // the latter: this log has begun anew
  run_on_pool(
      node_.loop, alive_,
      [log = node_.audit.file(), after, newest] { return records_after(log, after, newest); },
      std::move(reply));
}

void AuditCopies::tick() {
  constexpr std::chrono::milliseconds pause{1500};  // every second tick
  if (node_.clock.now() < ask_at_) return;
  ask_at_ = node_.clock.now() + pause;
  const ClusterViewPtr view = node_.peers.members();
  for (const std::string& id : node_.leadership.other_coordinators()) {
    const ClusterMember* const member = view->find(id);
    if (member == nullptr || member->status != MemberStatus::alive ||
        std::exchange(copies_[id].is_busy, true))
      continue;
    if (copies_[id].last) {
      request(id);
      continue;
    }
    run_on_pool(
        node_.loop, alive_,
        [copy = node_.state.path() / copies_folder / (id + ".jsonl")] { return last_record_in(copy); },
        [this, id](std::uint64_t last) { copies_[id] = {.last = last}; });
  }
}

void AuditCopies::request(const std::string& node) {
  node_.peers.request(records_route, {.node = node, .body = {{"after", copies_[node].last.value_or(0)}}},
                      [this, node](const Result<Value>& response) {
                        if (response && (*response)["lines"].is_string()) return append(node, *response);
                        copies_[node].is_busy = false;
                      });
}

void AuditCopies::append(const std::string& node, const Value& response) {
  const std::uint64_t last = record_number_in(response["last"]);
  const auto finish = [this, node, last, bytes = response["lines"].as_string().size(),
                       has_more = last < record_number_in(response["newest"])](const Result<void>& written) {
    Copy& copy = copies_[node];
    copy.write_error = written ? "" : written.error().message();
    if (written) copy.last = last;
    if (written) appended_ += bytes;
    copy.is_busy = written && has_more && !node_.is_stopping;
    if (copy.is_busy) request(node);
  };
  if (response["lines"].as_string().empty()) return finish({});
  run_on_pool(
      node_.loop, alive_,
      [&state = node_.state, node, lines = response["lines"].as_string()]() -> Result<void> {
        if (DiskSpace::of(state.path()).is_nearly_full())
          return fail(Errc::unavailable, "the disk is nearly full; copying resumes when there is space");
        const Result<std::filesystem::path> folder = state.directory(copies_folder);
        return folder ? append_to_copy(*folder / (node + ".jsonl"), lines) : fail(folder.error());
      },
      finish);
}

std::uint64_t AuditCopies::bytes_in(const StateDir& state) {
  std::uint64_t bytes = 0;
  std::error_code error, gone;
  for (std::filesystem::directory_iterator at(state.path() / copies_folder, error), end; !error && at != end;
       at.increment(error))
    if (const std::uint64_t size = at->file_size(gone); !gone) bytes += size;
  return bytes;
}

std::vector<FeatureProblem> AuditCopies::problems() const {
  std::vector<FeatureProblem> all;
  for (const std::string& node : node_.leadership.other_coordinators())
    if (const auto copy = copies_.find(node); copy != copies_.end() && !copy->second.write_error.empty())
      all.push_back(make_problem(ProblemCode::audit_not_copied, {node, copy->second.write_error}));
  return all;
}

}  // namespace p2p
