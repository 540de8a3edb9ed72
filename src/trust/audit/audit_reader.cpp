#include "audit/audit_reader.hpp"

#include <algorithm>
#include <deque>
#include <ranges>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "audit/audit_files.hpp"
#include "audit/audit_record.hpp"
#include "base/files/file_io.hpp"
#include "base/files/unique_fd.hpp"
#include "base/text/text_search.hpp"

namespace p2p {
namespace {

constexpr std::size_t block = std::size_t{32} * 1024;
// So many older records in a row end the search in a file. Within a file the time goes back only by a little, or, in the
// files of earlier releases, for the few records that a machine writes before its clock is set.
constexpr std::size_t enough_older = 200;
// A compressed file is read into memory. The node's own files have at most 64 MiB, and so have their copies.
constexpr std::size_t max_unpacked_bytes = std::size_t{128} << 20;

/// Whether "20261122" is a day before that of "2026-11-23T...".
bool is_earlier_day(std::string_view date, std::string_view time) {
  std::string day(time.substr(0, 10));
  std::erase(day, '-');
  return !date.empty() && date < day;
}

/// Passes the records of a log to `visit`, from the last one backwards, until that returns false. Parts of the log that
/// are older than `since` are skipped; `visit` may move it forward.
class Walk {
 public:
  using Visit = std::function<bool(std::string_view line, std::uint64_t number)>;
  Walk(const std::string& since, std::uint64_t before, Visit visit)
      : since_(since), last_(before), visit_(std::move(visit)) {}

  /// The highest number that was seen.
  [[nodiscard]] std::uint64_t newest() const { return newest_; }

  [[nodiscard]] Result<void> run(const std::filesystem::path& file) {
    // Opened before the others are listed: if it is rotated in between, it is read twice but not missed.
    const UniqueFd current(::open(file.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    if (current)
      if (auto read = read_plain(current.get(), file.native()); !read || done_) return read;
    const std::vector<EarlierAuditFile> files = earlier_audit_files(file).files;
    if (!current && files.empty()) return fail(Errc::not_found, file.native() + ": cannot be read");
    for (const EarlierAuditFile& older : files | std::views::reverse)
      if (auto read = read_earlier(older); !read || done_) return read;
    return {};
  }

 private:
  [[nodiscard]] Result<void> read_earlier(const EarlierAuditFile& file) {
    if (newest_ != 0 && file.first && file.first->link.seq >= last_) return {};
    older_ = 0;
    is_of_earlier_day_ = file.first && is_earlier_day(file.first->date, since_);
    if (file.is_gzip) return is_of_earlier_day_ ? Result<void>() : read_gzip(file.path);
    const UniqueFd opened(::open(file.path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW));
    return opened ? read_plain(opened.get(), file.path.native()) : Result<void>();  // else deleted meanwhile
  }

  [[nodiscard]] bool wants_more() const { return !done_ && older_ < (is_of_earlier_day_ ? 1 : enough_older); }

  [[nodiscard]] Result<void> read_gzip(const std::filesystem::path& file) {
    auto reader = AuditLineReader::open(file);
    std::deque<std::string> lines;
    std::size_t bytes = 0;
    for (std::string line; reader && reader->next(line) && !reader->is_incomplete();) {
      bytes += line.size() + sizeof(std::string);
      if (bytes > max_unpacked_bytes)
        return fail(Errc::too_large,
                    file.native() + ": is too large to read while compressed; decompress it");
      lines.push_back(line);
    }
    for (; !lines.empty() && wants_more(); lines.pop_back()) add_line(lines.back());
    return {};
  }

  /// Reads the file's lines backwards. A last line without a line feed is still being written.
  [[nodiscard]] Result<void> read_plain(int file, const std::string& name) {
    struct stat facts{};
    if (::fstat(file, &facts) != 0) return system_failure(name, "stat");
    std::string text;  // text from offset `at` on, without the lines already read
    bool complete = false;
    for (auto at = static_cast<std::size_t>(facts.st_size); at > 0 && wants_more();) {
      const std::size_t size = std::min(at, std::max(block, text.size()));
      std::string before(size, '\0');
      const ssize_t count = ::pread(file, before.data(), size, static_cast<off_t>(at - size));
      if (count != static_cast<ssize_t>(size)) return system_failure(name, "read");
      at -= size;
      text.insert(0, before);
      take_lines(text, at == 0, complete);
    }
    return {};
  }

  /// Takes whole lines from the end of `text`; `first`: the text begins at the start of the file.
  void take_lines(std::string& text, bool first, bool& complete) {
    if (!complete) {  // skips the incomplete last line
      const auto end = text.rfind('\n');
      if (end == text.npos) return;
      text.resize(end);
      complete = true;
    }
    while (wants_more()) {
      const auto feed = text.rfind('\n');
      if (feed == text.npos && !first) return;
      const std::size_t begin = feed == text.npos ? 0 : feed + 1;
      add_line(std::string_view(text).substr(begin));
      if (feed == text.npos) return text.clear();
      text.resize(feed);
    }
  }

  void add_line(std::string_view line) {
    const std::uint64_t number = number_of_audit_line(line);
    if (number == 0) return;  // not one of our records
    newest_ = std::max(newest_, number);
    if (number >= last_) return;  // belongs to a later page, or was read before the file was rotated
    last_ = number;
    older_ = time_of_audit_line(line) < since_ ? older_ + 1 : 0;
    done_ = !visit_(line, number);
  }

  const std::string& since_;
  std::uint64_t last_, newest_ = 0;
  Visit visit_;
  std::size_t older_ = 0;
  bool done_ = false, is_of_earlier_day_ = false;  // a file has the records of one day
};

}  // namespace

Result<AuditPage> read_audit_page(const std::filesystem::path& file, const AuditPageQuery& query,
                                  std::size_t budget) {
  AuditPage page;
  std::uint64_t last = query.before;
  Walk walk(query.since, query.before, [&](std::string_view line, std::uint64_t number) {
    const bool is_too_old = time_of_audit_line(line) < query.since;
    if (is_too_old) return true;
    if (page.lines.size() == query.limit || budget == 0) {
      page.next = last;
      return false;
    }
    last = number;
    budget -= std::min(budget, line.size());
    if ((!query.filter || query.filter(line)) && contains_ignoring_case(line, query.text))
      page.lines.emplace_back(line);
    return true;
  });
  if (auto read = walk.run(file); !read) return fail(std::move(read.error()));
  page.newest = walk.newest();
  return page;
}

Result<std::vector<std::string>> read_latest_audit(const std::filesystem::path& file,
                                                   const AuditPageQuery& query) {
  std::vector<std::string> lines;
  std::string since = query.since;
  const auto keep_latest = [&] {
    std::ranges::sort(lines, std::greater(), [](const std::string& line) {
      return std::pair(time_of_audit_line(line), number_of_audit_line(line));
    });
    if (lines.empty() || lines.size() < query.limit) return;
    lines.resize(query.limit);
    if (!lines.empty()) since = time_of_audit_line(lines.back());
  };
  Walk walk(since, query.before, [&](std::string_view line, std::uint64_t) {
    if (query.filter && !query.filter(line)) return true;
    if (time_of_audit_line(line) < since || !contains_ignoring_case(line, query.text)) return true;
    lines.emplace_back(line);
    if (lines.size() == query.limit || lines.size() > 2 * query.limit) keep_latest();
    return true;
  });
  if (auto read = walk.run(file); !read) return fail(std::move(read.error()));
  keep_latest();
  return lines;
}

}  // namespace p2p
