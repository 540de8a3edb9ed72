#include "base/log/log.hpp"

#include <limits>
#include <mutex>
#include <span>

#include <p2p/detail/runtime.hpp>
#include <unistd.h>

#include "base/log/journal.hpp"
#include "base/log/log_deduplicator.hpp"
#include "base/log/log_sink.hpp"
#include "base/log/service_journal.hpp"
#include "base/secrets/known_secrets.hpp"

namespace p2p {
namespace {

const Clock& system_clock() {
  static const SystemClock clock;
  return clock;
}

constexpr auto never = std::numeric_limits<WallTime::rep>::max();

std::string masked_log_text(std::string_view text) {
  constexpr std::size_t cut_by_hosts = std::size_t{16} << 10;  // LONGEST in the Python SDK
  return text.size() < cut_by_hosts ? masked_text(std::string(text)) : masked_cut_text(text);
}

/// As LogLine::service, and so as the filter by which an owner reads the log. It is empty unless some service has an owner.
std::string service_of_line(std::string_view logger, std::string_view message,
                            std::span<const LogField> fields = {}) {
  if (!has_owned_services()) return {};
  constexpr std::size_t longest_prefix = 128;
  LogLine line;
  line.logger = logger;
  line.message = message.substr(0, longest_prefix);
  for (const LogField& field : fields)
    if (std::string_view(field.name) == "service") line.fields.set("service", field.value);
  std::string service = line.service();
  if (service.empty()) service = "(the node)";  // which may log while it handles the output of a service
  return service;
}

}  // namespace

struct Log::Output {
  Output(const std::string& file, LogSink::Notice notice) : sink(file, std::move(notice)) {}

  LogSink sink;
  std::mutex mutex;  // guards fold
  LogDeduplicator deduplicator;
  std::atomic<WallTime::rep> next_summary{never};
  std::unique_ptr<const std::string> node;
  WallTime created{};
  std::optional<ServiceJournal> journal;  // set before `node_`, which publishes it
};

Log::Log(LogLevel level, Format format, const std::string& file, const Clock* clock, std::size_t ring_lines)
    : level_(static_cast<int>(level)),
      format_(format),
      clock_(clock != nullptr ? *clock : system_clock()),
      ring_(ring_lines) {
  output_ = std::make_unique<Output>(file, [this](std::uint64_t dropped) {
    LogLine line;
    line.time = clock_.wall();
    line.level = LogLevel::warn;
    line.logger = "Main";
    line.message = fmt::format(
        "{} log lines are missing here because they could not be written; GET /logs returns the most recent "
        "lines",
        dropped);
    return format_line(line);
  });
  output_->created = clock_.wall();
}
Log::~Log() = default;

std::uint64_t Log::run() const noexcept {
  return static_cast<std::uint64_t>(output_->created.time_since_epoch() / std::chrono::milliseconds(1));
}

void Log::set_node(std::string node) {
  output_->node = std::make_unique<const std::string>(std::move(node));
  if (std::string folder = journal_folder(STDERR_FILENO); !folder.empty() && !output_->journal)
    output_->journal.emplace(std::move(folder), *output_->node, run());
  node_.store(output_->node.get(), std::memory_order_release);
}

const ServiceJournal* Log::service_journal() const noexcept {
  const bool is_used = node_.load(std::memory_order_acquire) != nullptr && output_->journal &&
                       output_->sink.writes_to_journal();
  return is_used ? &*output_->journal : nullptr;
}

std::string Log::format_line(const LogLine& line) const {
  if (format_ == Format::text) return line.as_text();
  const std::string* node = node_.load(std::memory_order_acquire);
  std::string text;
  line.append_json(node == nullptr ? std::string_view() : std::string_view(*node), text);
  return text += '\n';
}

LogLine Log::make_line(LogLevel level, std::string_view logger, std::string_view message) const {
  LogLine line;
  line.time = clock_.wall();
  line.level = level;
  line.trace = LogScope::current();
  line.logger = logger;
  line.message = has_known_secrets() ? cut_message(masked_log_text(message)) : cut_message(message);
  return line;
}

void Log::write_unfiltered(LogLevel level, std::string_view logger, std::string_view message) {
  const SecretScope secrets(service_of_line(logger, message));
  emit(make_line(level, logger, message));
}

void Log::write_line(LogLevel level, std::string_view logger, std::string_view message,
                     const LogField* fields, std::size_t count) {
  const SecretScope secrets(service_of_line(logger, message, {fields, count}));
  LogLine line = make_line(level, logger, message);
  for (std::size_t i = 0; i < count; ++i) {
    const Value& value = fields[i].value;
    line.fields.set(fields[i].name,
                    value.is_string() ? Value(masked_log_text(value.as_string())) : masked_value(value));
  }
  if (line.time.time_since_epoch().count() >= output_->next_summary.load(std::memory_order_relaxed))
    write_summaries(line.time);
  if (level == LogLevel::warn) {
    const std::lock_guard lock(output_->mutex);
    const bool admitted = output_->deduplicator.admit(line.logger, line.message, line.time);
    const auto due = output_->deduplicator.next_summary();
    output_->next_summary.store(due ? due->time_since_epoch().count() : never, std::memory_order_relaxed);
    if (!admitted) return;
  }
  emit(std::move(line));
}

void Log::emit(LogLine line) {
  const std::string text = format_line(line);
  if (service_journal() == nullptr) {
    output_->sink.write_line(text, line.level);
    ring_.add(std::move(line));
    return;
  }
  const LogRing::Line numbered = ring_.add(std::move(line));
  if (!output_->journal->write(*numbered, text)) output_->sink.write_line(text, numbered->level);
}

void Log::write_summaries(WallTime now) {
  std::vector<LogDeduplicator::Summary> due;
  {
    const std::lock_guard lock(output_->mutex);
    due = output_->deduplicator.take_summaries(now);
    const auto next = output_->deduplicator.next_summary();
    output_->next_summary.store(next ? next->time_since_epoch().count() : never, std::memory_order_relaxed);
  }
  for (LogDeduplicator::Summary& folded : due) {
    LogLine line;
    line.time = now;
    line.level = LogLevel::warn;
    line.logger = std::move(folded.logger);
    line.message =
        cut_message(fmt::format("{} more like this within a minute: {}", folded.suppressed, folded.message));
    emit(std::move(line));
  }
}

void Log::hide_secret(std::string_view secret) { add_known_secret(secret); }
std::string Log::masked(std::string text) const { return masked_text(std::move(text)); }

void Log::tick() {
  const WallTime now = clock_.wall();
  if (now.time_since_epoch().count() >= output_->next_summary.load(std::memory_order_relaxed))
    write_summaries(now);
  output_->sink.flush();
}

Result<void> Log::reopen(const std::string& file) { return output_->sink.open(file); }

std::uint64_t Log::dropped() const noexcept {
  const bool has_journal = node_.load(std::memory_order_acquire) != nullptr && output_->journal;
  return output_->sink.dropped() + (has_journal ? output_->journal->dropped() : 0);
}

void Log::format(LogLevel level, std::string_view logger, fmt::string_view text, fmt::format_args values) {
  fmt::memory_buffer message;
  fmt::vformat_to(std::back_inserter(message), text, values);
  write_line(level, logger, {message.data(), message.size()}, nullptr, 0);
}

}  // namespace p2p
