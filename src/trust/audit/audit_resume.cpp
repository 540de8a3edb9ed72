#include "audit/audit_resume.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "audit/audit_store.hpp"
#include "base/files/file_io.hpp"
#include "base/files/transient_error.hpp"
#include "base/files/unique_fd.hpp"
#include "base/secrets/digest.hpp"
#include "state/ownership.hpp"

namespace p2p {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t tail_bytes = 1024 * 1024;  // longer than any record

AuditRecord note(std::string action, const fs::path& object, Value params) {
  AuditRecord record;
  record.actor = "node";
  record.action = std::move(action);
  record.object = object.filename().native();
  record.set_params(params, true);
  return record;
}

struct Tail {
  std::uint64_t complete_size = 0;  // up to and including the last line feed
  std::string last_line;            // the last complete line, without its line feed
  std::string incomplete_line;      // the incomplete line after it
};

Result<Tail> read_tail(int fd, const fs::path& path) {
  struct stat facts{};
  if (::fstat(fd, &facts) != 0) return system_failure(path.native(), "stat");
  if (auto checked = check_file(facts, path.native()); !checked) return fail(std::move(checked.error()));
  const auto size = static_cast<std::uint64_t>(facts.st_size);
  const std::uint64_t from = size - std::min<std::uint64_t>(size, tail_bytes);
  const auto bytes = read_at(fd, from, tail_bytes, path.native());
  if (!bytes) return fail(bytes.error());
  Tail tail;
  const std::size_t end = bytes->rfind('\n');
  if (end == std::string_view::npos && from > 0)
    return fail(Errc::unavailable,
                path.native() + ": is not an audit log; move it to another folder and restart");
  const std::size_t complete = end == std::string_view::npos ? 0 : end + 1;
  tail.complete_size = from + complete;
  tail.incomplete_line = bytes->substr(complete);
  if (complete == 0) return tail;
  const std::size_t before = end == 0 ? std::string_view::npos : bytes->rfind('\n', end - 1);
  const std::size_t begin = before == std::string_view::npos ? 0 : before + 1;
  tail.last_line = bytes->substr(begin, end - begin);
  return tail;
}

Result<void> save_torn_end(const fs::path& moved_to, const Tail& tail) {
  const UniqueFd file(::open(moved_to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600));
  if (!file) return system_failure(moved_to.native(), "open");
  auto done = write_all(file.get(), tail.incomplete_line, moved_to.native());
  if (done) done = sync_file(file.get(), moved_to.native());
  return done ? sync_parent(moved_to) : done;
}

/// Moves the incomplete last line into a file of its own, or on a full disk into the record that reports it.
Result<AuditRecord> move_torn_end(int fd, const fs::path& path, const Tail& tail) {
  fs::path moved_to = unused_name(path, "torn");
  Value params{{"bytes", tail.incomplete_line.size()},
               {"sha256", hex(as_text(sha256(tail.incomplete_line)))}};
  Result<void> done = save_torn_end(moved_to, tail);
  if (!done && is_full_disk(done.error())) {
    (void)::unlink(moved_to.c_str());
    moved_to = path;
    params.set("hex", hex(tail.incomplete_line));
    done = {};
  }
  const std::uint64_t allocated = allocated_bytes(fd);
  if (done && ::ftruncate(fd, static_cast<off_t>(tail.complete_size)) != 0)
    done = system_failure(path.native(), "truncate");
  (void)allocate_blocks(fd, 0, allocated);  // truncating has released the reserve
  if (done) done = sync_file(fd, path.native());
  if (!done) return fail(std::move(done.error()));
  return note("audit.torn", moved_to, std::move(params));
}

Result<AuditRecord> move_broken_file(const fs::path& path, const std::string& reason) {
  const fs::path moved_to = unused_name(path, "broken");
  if (::rename(path.c_str(), moved_to.c_str()) != 0) return system_failure(path.native(), "rename");
  if (auto synced = sync_parent(path); !synced) return fail(std::move(synced.error()));
  return note("audit.broken", moved_to, {{"reason", reason}});
}

/// Continues the chain from the newest earlier file: the process ended after a rotation and before the next
/// record, or logrotate ran while the node was off. Numbers continue after the last intact record, since they order the
/// files.
Result<AuditStart> resume_rotated(const fs::path& path) {
  const std::vector<EarlierAuditFile> files = earlier_audit_files(path).files;
  if (files.empty()) return AuditStart{};
  const EarlierAuditFile& newest = files.back();
  auto reader = AuditLineReader::open(newest.path);
  if (!reader) return fail(std::move(reader.error()));
  AuditStart start;
  std::string damage;
  for (std::string line; reader->next(line);) {
    const auto seal = read_audit_line(line);
    damage = seal ? std::string() : seal.error().message();
    if (seal) start.link = seal->link;
  }
  if (!newest.is_own)
    start.notes.push_back(note(std::string(audit_moved_action), newest.path, Value::object()));
  if (!damage.empty()) start.notes.push_back(note("audit.broken", newest.path, {{"reason", damage}}));
  return start;
}

}  // namespace

Result<std::string> last_audit_line(const fs::path& path) {
  const UniqueFd file(::open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file) return system_failure(path.native(), "open");
  auto tail = read_tail(file.get(), path);
  if (!tail) return fail(std::move(tail.error()));
  return std::move(tail->last_line);
}

Result<AuditStart> resume_audit(const fs::path& path) {
  const UniqueFd file(::open(path.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file && errno == ENOENT) return resume_rotated(path);
  if (!file) return system_failure(path.native(), "open");
  const auto tail = read_tail(file.get(), path);
  if (!tail) return fail(tail.error());

  std::vector<AuditRecord> notes;
  if (!tail->incomplete_line.empty()) {
    auto torn = move_torn_end(file.get(), path, *tail);
    if (!torn) return fail(std::move(torn.error()));
    notes.push_back(std::move(*torn));
  }
  AuditStart start;
  if (tail->complete_size == 0) {
    auto earlier = resume_rotated(path);
    if (!earlier) return earlier;
    start = std::move(*earlier);
  } else if (auto seal = read_audit_line(tail->last_line)) {
    start = {.link = seal->link,
             .date = seal->date,
             .notes = {},
             .time = std::string(time_of_audit_line(tail->last_line))};
  } else {
    auto broken = move_broken_file(path, seal.error().message());
    if (!broken) return fail(std::move(broken.error()));
    auto earlier = resume_rotated(path);
    if (!earlier) return earlier;
    start = std::move(*earlier);
    start.notes.push_back(std::move(*broken));
  }
  std::ranges::move(notes, std::back_inserter(start.notes));
  return start;
}

}  // namespace p2p
