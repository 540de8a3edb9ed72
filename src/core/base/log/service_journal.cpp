#include "base/log/service_journal.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <utility>

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/json/json.hpp"
#include "base/log/journal.hpp"
#include "base/time/calendar_time.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_counted_services = 4096;  // the lines of further ones have no number
constexpr timeval journal_send_timeout{.tv_sec = 0, .tv_usec = 200'000};  // how late the thread sees the end

/// The binary form of the native protocol, in which no value can be mistaken for another field.
void append_journal_field(std::string_view name, std::string_view value, std::string& entry) {
  entry.append(name).push_back('\n');
  for (unsigned byte = 0; byte < 8; ++byte)
    entry += static_cast<char>(std::uint64_t{value.size()} >> (8 * byte));
  entry.append(value).push_back('\n');
}

bool take_journalled_number(std::string_view& text, std::uint64_t& number) {
  const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
  if (error != std::errc() || end == text.end() || *end != ' ') return false;
  text = {end + 1, text.end()};
  return true;
}

/// 0 unless `text` has 16 hexadecimal digits at this offset.
std::uint64_t trace_word(const Value& text, std::size_t offset) {
  constexpr std::size_t digits = 16;
  std::uint64_t word = 0;
  if (!text.is_string() || text.as_string().size() < offset + digits) return 0;
  const char* const first = text.as_string().data() + offset;
  (void)std::from_chars(first, first + digits, word, 16);
  return word;
}

}  // namespace

std::string JournalledLine::text() const {
  std::string text = fmt::format("{} {} {} ", run, line.sequence, number);
  line.append_json({}, text);
  return text;
}

std::optional<JournalledLine> JournalledLine::read(std::string_view text) {
  JournalledLine found;
  LogLine& line = found.line;
  for (std::uint64_t* number : {&found.run, &line.sequence, &found.number})
    if (!take_journalled_number(text, *number)) return std::nullopt;
  const Value row = json::parse(text).value_or(Value());
  for (const char* name : {"timestamp", "level", "logger", "message"})
    if (!row[name].is_string()) return std::nullopt;
  const auto time = read_rfc3339(row["timestamp"].as_string());
  const auto level = parse_log_level(row["level"].as_string());
  if (!time || !level) return std::nullopt;
  line.time = *time;
  line.level = *level;
  line.logger = row["logger"].as_string();
  line.message = row["message"].as_string();
  line.trace = {{trace_word(row["trace_id"], 0), trace_word(row["trace_id"], 16)},
                trace_word(row["span_id"], 0)};
  for (const auto& [name, value] : row.as_object())
    if (!is_member_of_every_line(name)) line.fields.set(name, value);
  return found;
}

ServiceJournal::ServiceJournal(std::string folder, std::string node, std::uint64_t run)
    : folder_(std::move(folder)),
      node_(std::move(node)),
      run_(run),
      socket_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)) {
  (void)::setsockopt(socket_.get(), SOL_SOCKET, SO_SNDTIMEO, &journal_send_timeout,
                     sizeof journal_send_timeout);
}

ServiceJournal::~ServiceJournal() {
  std::unique_lock lock(mutex_);
  has_sent_all_.wait_for(lock, std::chrono::seconds(1), [this] { return waiting_.empty(); });
  is_closed_ = true;
}

std::string ServiceJournal::journal_namespace() const {
  const std::size_t dot = folder_.find('.', folder_.rfind('/'));
  return dot == folder_.npos ? std::string() : folder_.substr(dot + 1);
}

bool ServiceJournal::write(const LogLine& line, std::string_view message) {
  const std::string service = line.service();
  if (service.empty()) return false;
  if (message.ends_with('\n')) message.remove_suffix(1);
  std::string entry;
  append_journal_field("MESSAGE", message, entry);
  append_journal_field("PRIORITY", journal_prefix(line.level).substr(1, 1), entry);
  append_journal_field("SYSLOG_IDENTIFIER", program_invocation_short_name, entry);
  append_journal_field("P2P_NODE", node_, entry);
  append_journal_field("P2P_SERVICE", service, entry);
  const std::lock_guard lock(mutex_);
  append_journal_field("P2P_LINE", JournalledLine{run_, count_line_of(service, line), line}.text(), entry);
  if (entry.size() > JournalledLine::max_bytes) return false;
  if (waiting_.empty())
    if (const int error = send(entry, MSG_DONTWAIT); error != EAGAIN) return error == 0;
  hold(service, std::move(entry));
  return true;
}

std::uint64_t ServiceJournal::count_line_of(const std::string& service, const LogLine& line) {
  if (counts_.size() >= max_counted_services && !counts_.contains(service)) return 0;
  LastServiceLine& last = counts_[service];
  last.sequence = std::max(last.sequence, line.sequence);
  last.time = line.time;
  return ++last.number;
}

LastServiceLines ServiceJournal::last_lines() const {
  const std::lock_guard lock(mutex_);
  return counts_;
}

/// Returns errno, or 0.
int ServiceJournal::send(std::string_view entry, int flags) const {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  (folder_ + "/socket").copy(address.sun_path, sizeof address.sun_path - 1);
  const ssize_t sent = ::sendto(socket_.get(), entry.data(), entry.size(), flags | MSG_NOSIGNAL,
                                reinterpret_cast<const sockaddr*>(&address), sizeof address);
  return sent < 0 ? errno : 0;
}

void ServiceJournal::hold(const std::string& service, std::string entry) {
  const bool is_full = waiting_.size() >= max_waiting || waiting_bytes_ >= max_waiting_bytes;
  if (is_full || last_of_overflow_.contains(service)) {
    const bool replaces =
        !counts_.contains(service) || !last_of_overflow_.insert_or_assign(service, std::move(entry)).second;
    if (replaces) dropped_.fetch_add(1, std::memory_order_relaxed);
    return;
  }
  if (waiting_.empty()) sender_.push([this] { send_waiting(); });
  waiting_bytes_ += entry.size();
  waiting_.push_back(std::move(entry));
}

/// An entry stays in the queue while it is sent, so that no later one overtakes it.
void ServiceJournal::send_waiting() {
  std::unique_lock lock(mutex_);
  while (!waiting_.empty() && !is_closed_) {
    const std::string_view entry = waiting_.front();  // push_back does not move it
    lock.unlock();
    const int error = send(entry, 0);
    lock.lock();
    if (error == EAGAIN || error == EINTR) continue;
    if (error != 0) dropped_.fetch_add(1, std::memory_order_relaxed);
    waiting_bytes_ -= entry.size();
    waiting_.pop_front();
    if (waiting_.size() > max_waiting / 2 || waiting_bytes_ > max_waiting_bytes / 2) continue;
    for (auto& [service, last] : std::exchange(last_of_overflow_, {})) {
      waiting_bytes_ += last.size();
      waiting_.push_back(std::move(last));
    }
  }
  has_sent_all_.notify_all();
}

}  // namespace p2p
