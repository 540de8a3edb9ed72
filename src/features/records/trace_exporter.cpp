#include "records/trace_exporter.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "base/backoff.hpp"
#include "base/json.hpp"
#include "base/read_text.hpp"
#include "net/dial_host.hpp"

namespace p2p {
namespace {

constexpr std::chrono::milliseconds first_delay{1'000}, longest_delay{30'000};
constexpr std::chrono::seconds longest_retry_after{300};     // a longer wish of the collector is ignored
constexpr std::chrono::milliseconds least_retry_after{500};  // "Retry-After: 0" must not become a busy loop
constexpr std::chrono::seconds farewell_time{1};             // to send what waits when the node ends
constexpr std::size_t max_response = 4096;                   // bytes; the rest is not read

/// Those of the OTLP specification; all others are final.
bool is_retryable(int status) { return status == 429 || status == 502 || status == 503 || status == 504; }

std::optional<std::chrono::seconds> parse_retry_after(std::string_view text) {
  std::int64_t seconds = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), seconds);
  if (text.empty() || read.ec != std::errc() || read.ptr != text.data() + text.size() || seconds < 0)
    return std::nullopt;
  return std::min(std::chrono::seconds(seconds), longest_retry_after);
}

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
  status_ = 0;
  response_.clear();
  retry_after_.reset();
  if (const auto connected = connect(); !connected) return retry_later(connected.error().message());
  Loop& loop = thread_.loop();
  timeout_ = loop.post_at(loop.clock().now() + settings_.timeout, [this] { on_timeout(); });
  const std::string headers =
      "Content-Type: application/json\r\nUser-Agent: OTel-OTLP-Exporter-p2p_admin/1\r\n" +
      std::string(settings_.headers.reveal());
  connection_->send({.method = "POST",
                     .target = settings_.target,
                     .host = settings_.host,
                     .headers = headers,
                     .body = body_},
                    *this);
}

/// The address is looked up again after each failure: the collector may have moved.
Result<void> TraceExporter::connect() {
  if (connection_ != nullptr) return {};
  Result<std::vector<Endpoint>> endpoints = resolve_all(settings_.server);
  if (!endpoints) return fail(endpoints.error());
  ServerAddress address = dial_any(*std::move(endpoints));
  if (settings_.is_secured) {
    TlsClient::Settings tls{.server_name = settings_.server.host};
    if (!settings_.ca_file.empty()) {
      tls.ca = read_text(settings_.ca_file);
      if (tls.ca.empty())
        return fail(Errc::invalid_params, "OTEL_EXPORTER_OTLP_CERTIFICATE: cannot read " + settings_.ca_file);
    }
    auto client = TlsClient::make(tls);
    if (!client) return fail(client.error());
    address.tls = *std::move(client);
  }
  connection_ = std::make_unique<HttpClientConnection>(thread_.loop(), std::move(address));
  return {};
}

void TraceExporter::on_response_head(const HttpResponseHead& head) {
  status_ = head.status;
  retry_after_ = parse_retry_after(head.field("retry-after"));
}

void TraceExporter::on_response_body(std::string_view piece) {
  response_ += piece.substr(0, max_response - std::min(max_response, response_.size()));
}

/// Posted, because the connection that calls this may be destroyed.
void TraceExporter::on_response_end(Result<void> end) {
  Loop& loop = thread_.loop();
  loop.cancel(timeout_);
  loop.post([this, end = std::move(end)] {
    if (!end) return retry_later(end.error().message());
    if (status_ >= 200 && status_ < 300) return accepted();
    const std::string cause =
        fmt::format("the collector responded {}{}", status_, message_in(parse_or_null(response_), "message"));
    if (is_retryable(status_)) return retry_later(cause);
    ++failures_;
    rejected_ += spans_;
    report(cause + "; these traces are lost");
    end_batch();
  });
}

void TraceExporter::on_timeout() {
  connection_->close();
  retry_later(fmt::format("no response within {} ms", settings_.timeout.count()));
}

void TraceExporter::accepted() {
  const Value partial = parse_or_null(response_)["partialSuccess"];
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

void TraceExporter::retry_later(const std::string& cause) {
  ++failures_;
  connection_.reset();
  report(cause + "; trying again");
  if (finishing_) return end_of_work();
  is_waiting_ = true;
  const double share = static_cast<double>(random_.next() >> 11) / static_cast<double>(1ULL << 53);
  const std::chrono::milliseconds delay =
      retry_after_ ? std::max<std::chrono::milliseconds>(*retry_after_, least_retry_after)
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
