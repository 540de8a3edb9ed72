#include "records/traces/trace_exporter.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "base/files/read_text.hpp"
#include "base/json/json.hpp"
#include "base/time/backoff.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds first_delay{1'000}, longest_delay{30'000};
constexpr std::chrono::seconds longest_retry_after{300};     // a longer wish of the collector is ignored
constexpr std::chrono::milliseconds least_retry_after{500};  // "Retry-After: 0" must not become a busy loop
constexpr std::chrono::seconds farewell_time{1};             // to send what waits when the node ends

/// Those of the OTLP specification; all others are final.
bool is_retryable(int status) { return status == 429 || status == 502 || status == 503 || status == 504; }

/// The collector's own words: the member `message` of a failure, `errorMessage` of a partial success.
std::string message_in(const Value& document, const char* name) {
  const Value& message = document[name];
  return message.is_string() && !message.as_string().empty() ? ": " + message.as_string().substr(0, 200)
                                                             : std::string();
}

Value parse_or_null(const std::string& text) {
  Result<Value> document = json::parse(text);
  return document && document->is_object() ? *std::move(document) : Value::object();
}

std::uint64_t count_in(const Value& value) {  // 64-bit numbers are texts in OTLP's JSON, or numbers
  if (!value.is_string())
    return static_cast<std::uint64_t>(std::max<std::int64_t>(0, value.get<std::int64_t>(0)));
  std::uint64_t count = 0;
  const std::string& text = value.as_string();
  std::from_chars(text.data(), text.data() + text.size(), count);
  return count;
}

}  // namespace

TraceExporter::TraceExporter(OtlpSettings settings, OtlpDocument document, const Clock& clock, Random& random,
                             Log& log)
    : settings_(std::move(settings)),
      document_(std::move(document)),
      random_(random),
      log_(log),
      queue_(settings_.queue, settings_.batch),
      thread_(clock, nullptr, "p2p-traces") {
  queue_.on_batch([this] { thread_.loop().post([this] { send_next(); }); });
  thread_.loop().post([this] { send_regularly(); });
  thread_.start();
}

TraceExporter::~TraceExporter() {
  std::promise<void> finished;
  const std::future<void> end = finished.get_future();
  thread_.loop().post([this, finished = std::move(finished)]() mutable {
    finishing_ = std::move(finished);
    if (is_waiting_) return end_of_work();  // the collector does not take any at the moment
    send_next();
  });
  (void)end.wait_for(farewell_time);
  thread_.stop();
}

TraceExporter::Stats TraceExporter::stats() const {
  return {.exported = exported_,
          .rejected = rejected_,
          .dropped = queue_.dropped(),
          .failures = failures_,
          .waiting = queue_.size()};
}

std::chrono::milliseconds TraceExporter::retry_delay(unsigned retry, double share) noexcept {
  const auto longest = Backoff{first_delay, longest_delay}.pause(retry - 1);
  return longest / 2 + std::chrono::duration_cast<std::chrono::milliseconds>(longest / 2 * share);
}

void TraceExporter::send_regularly() {
  send_next();
  Loop& loop = thread_.loop();
  loop.post_at(loop.clock().now() + settings_.interval, [this] { send_regularly(); });
}

void TraceExporter::send_next() {
  if (!body_.empty()) return;  // one at a time
  const std::vector<TracedCall> calls = queue_.take_batch();
  if (calls.empty()) return end_of_work();
  body_ = document_.text(calls);
  spans_ = calls.size();
  retries_ = 0;
  send_batch();
}

void TraceExporter::send_batch() {
  is_waiting_ = false;
  std::string ca;
  if (settings_.is_secured && !settings_.ca_file.empty()) {
    ca = read_text(settings_.ca_file);
    if (ca.empty()) return retry_later("OTEL_EXPORTER_OTLP_CERTIFICATE: cannot read " + settings_.ca_file);
  }
  http_.send({.server = settings_.server,
              .is_https = settings_.is_secured,
              .target = settings_.target,
              .headers = "Content-Type: application/json\r\nUser-Agent: OTel-OTLP-Exporter-p2p_admin/1\r\n" +
                         std::string(settings_.headers.reveal()),
              .body = body_,
              .ca = std::move(ca),
              .timeout = settings_.timeout,
              .keeps_connection = true},
             [this](const Result<OutsideResponse>& response) { on_response(response); });
}

void TraceExporter::on_response(const Result<OutsideResponse>& response) {
  if (!response) return retry_later(response.error().message());
  if (response->status / 100 == 2) return accepted(response->body);
  const std::string cause = fmt::format("the collector responded {}{}", response->status,
                                        message_in(parse_or_null(response->body), "message"));
  if (is_retryable(response->status)) return retry_later(cause, response->retry_after);
  ++failures_;
  rejected_ += spans_;
  report(cause + "; these traces are lost");
  end_batch();
}

void TraceExporter::accepted(const std::string& body) {
  const Value partial = parse_or_null(body)["partialSuccess"];
  const std::uint64_t rejected = std::min<std::uint64_t>(spans_, count_in(partial["rejectedSpans"]));
  exported_ += spans_ - rejected;
  rejected_ += rejected;
  if (rejected > 0) {
    report(fmt::format("the collector rejected {} of {} spans{}", rejected, spans_,
                       message_in(partial, "errorMessage")));
  } else if (!trouble_.empty()) {
    trouble_.clear();
    log_.info("Trace", "traces are exported to {} again", settings_.url);
  }
  end_batch();
}

void TraceExporter::retry_later(const std::string& cause, std::optional<std::chrono::seconds> retry_after) {
  ++failures_;
  report(cause + "; trying again");
  if (finishing_) return end_of_work();
  is_waiting_ = true;
  const double share = static_cast<double>(random_.next() >> 11) / static_cast<double>(1ULL << 53);
  const std::chrono::milliseconds delay =
      retry_after ? std::max<std::chrono::milliseconds>(std::min(*retry_after, longest_retry_after),
                                                        least_retry_after)
                  : retry_delay(++retries_, share);
  Loop& loop = thread_.loop();
  loop.post_at(loop.clock().now() + delay, [this] { send_batch(); });
}

void TraceExporter::end_batch() {
  body_.clear();
  if (finishing_ || queue_.size() >= settings_.batch) send_next();
}

void TraceExporter::report(const std::string& trouble) {
  if (trouble == std::exchange(trouble_, trouble)) return;
  log_.warn("Trace", "traces cannot be exported to {}: {}", settings_.url, trouble);
}

void TraceExporter::end_of_work() {
  if (finishing_) std::exchange(finishing_, std::nullopt)->set_value();
}

}  // namespace p2p
