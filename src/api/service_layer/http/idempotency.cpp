#include "service_layer/http/idempotency.hpp"

#include <algorithm>
#include <optional>

#include "base/memory/empty_buffer.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/http/key_claims.hpp"

namespace p2p {

/// One key: while the first request runs, its exchange; afterwards its response.
class Idempotency::Entry final : public HttpExchange {
 public:
  Entry(Idempotency& all, Usages::iterator share_in, std::string name_in, const Digest& request_in,
        HttpExchange& exchange, bool gzip_accepted)
      : name(std::move(name_in)),
        request(request_in),
        usage(share_in),
        owner_(all),
        exchange_(&exchange),
        gzip_(gzip_accepted) {}

  void set_extra_headers(std::string_view lines) override { exchange_->set_extra_headers(lines); }
  void respond(const HttpResponse& response) override {
    HttpExchange& exchange = *std::exchange(exchange_, nullptr);
    const bool keep = is_final_response(response);
    if (keep) keep_response(response);
    respond_maybe_gzipped(exchange, gzip_, response);
    if (!keep) owner_.forget(*this);  // destroys this object
  }
  /// The client may disconnect and repeat the request later, so the call goes on. Streamed responses are not
  /// kept, so for them a disconnected client does stop the call.
  void set_listener(HttpExchangeListener* abort) override {
    abort_ = abort;
    if (begun_) exchange_->set_listener(abort);
  }

  void begin(const HttpResponse& response) override {
    begun_ = true;
    exchange_->begin(response);
    exchange_->set_listener(abort_);
  }
  void send(std::string_view piece) override { exchange_->send(piece); }
  void end() override {
    not_kept_reason = KeyRefusal::streamed;
    mark_completed();
    std::exchange(exchange_, nullptr)->end();
  }
  void abort_stream() override {
    not_kept_reason = KeyRefusal::streamed;
    mark_completed();
    std::exchange(exchange_, nullptr)->abort_stream();
  }
  [[nodiscard]] std::size_t queued() const override { return exchange_->queued(); }
  void on_writable(Job job) override { exchange_->on_writable(std::move(job)); }
  void upgrade(std::string_view more,
               RawConnectionHandler take) override {  // never used: only GET upgrades, which has no key
    std::exchange(exchange_, nullptr)->upgrade(more, std::move(take));
  }

  [[nodiscard]] bool running() const { return exchange_ != nullptr; }
  [[nodiscard]] HttpResponse replay() const {
    return {.status = status, .content_type = content_type, .headers = headers, .body = body};
  }
  [[nodiscard]] std::size_t bytes() const { return body.size() + headers.size() + name.size(); }
  /// Frees the response's memory. The key stays, so that the request does not run again.
  void drop_response() {
    count_bytes(-1);
    not_kept_reason = KeyRefusal::no_room;
    for (std::string* text : {&content_type, &headers, &body}) empty_buffer(*text, 0);
    count_bytes(1);
  }
  void count_bytes(int sign) {
    for (std::size_t* sum : {&owner_.bytes_, &usage->second.bytes}) *sum += sign > 0 ? bytes() : 0 - bytes();
  }

  const std::string name;
  const Digest request;
  const Usages::iterator usage;
  Instant completed_at{};
  std::optional<KeyRefusal> not_kept_reason;  ///< why the response is not here
  int status = 0;
  std::string content_type, headers, body;
  std::list<Entry*>::iterator position{}, position_in_usage{};

 private:
  void mark_completed() {
    completed_at = owner_.clock_.now();
    position = owner_.completed_.insert(owner_.completed_.end(), this);
    position_in_usage = usage->second.completed.insert(usage->second.completed.end(), this);
    count_bytes(1);
  }
  void keep_response(const HttpResponse& response) {
    const Usage& subject_usage = usage->second;
    if (response.body.size() > max_response_bytes) {
      not_kept_reason = KeyRefusal::too_large;
    } else {
      for (Entry* old : subject_usage.completed) {
        if (subject_usage.bytes + response.body.size() <= max_bytes / Idempotency::subject_fraction) break;
        if (!old->not_kept_reason) old->drop_response();
      }
      if (owner_.bytes_ + response.body.size() > max_bytes) not_kept_reason = KeyRefusal::no_room;
    }
    if (!not_kept_reason) {
      status = response.status;
      content_type = response.content_type;
      headers = std::string(response.headers).append(replayed_header);
      body = response.body;
    }
    mark_completed();
  }

  Idempotency& owner_;
  HttpExchange* exchange_;  // null once the request has ended
  const bool gzip_;
  HttpExchangeListener* abort_ = nullptr;
  bool begun_ = false;
};

Idempotency::Idempotency(const Clock& clock) : clock_(clock) {}
Idempotency::~Idempotency() = default;

bool Idempotency::is_key(std::string_view text) noexcept {
  return !text.empty() && text.size() <= 64 &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c < 0x7f; });
}

void Idempotency::forget(Entry& entry) {
  const auto of = entry.usage;
  if (!entry.running() && entry.completed_at != Instant{}) {
    entry.count_bytes(-1);
    completed_.erase(entry.position);
    of->second.completed.erase(entry.position_in_usage);
  }
  entries_.erase(entries_.find(entry.name));
  if (--of->second.keys == 0) usages_.erase(of);
}

void Idempotency::forget_old() {
  while (!completed_.empty() && clock_.now() - completed_.front()->completed_at >= kept_for)
    forget(*completed_.front());
}

/// With the time until the oldest key expires. A request that still runs has not started its 10 minutes yet.
Error Idempotency::limit_reached(const std::list<Entry*>& oldest) const {
  return too_many_keys(oldest.empty() ? std::chrono::nanoseconds(kept_for)
                                      : oldest.front()->completed_at + kept_for - clock_.now());
}

Idempotency::Outcome Idempotency::begin(std::string_view subject, std::string_view key, const Digest& request,
                                        HttpExchange& exchange, bool gzip_accepted) {
  forget_old();
  std::string name = std::string(subject).append(1, '\n').append(key);
  const auto found = entries_.find(name);
  if (found == entries_.end()) {
    if (const auto subject_usage = usages_.find(subject);
        subject_usage != usages_.end() && subject_usage->second.keys >= max_keys / subject_fraction)
      return {nullptr, nullptr, limit_reached(subject_usage->second.completed)};
    if (entries_.size() >= max_keys) return {nullptr, nullptr, limit_reached(completed_)};
    const auto subject_usage = usages_.try_emplace(std::string(subject)).first;
    ++subject_usage->second.keys;
    auto entry = std::make_unique<Entry>(*this, subject_usage, name, request, exchange, gzip_accepted);
    Entry& started = *entry;
    entries_.emplace(std::move(name), std::move(entry));
    return {&started, nullptr};
  }
  const Entry& first = *found->second;
  if (first.request != request) return {nullptr, nullptr, key_refusal_error(KeyRefusal::other_request)};
  if (first.running()) return {nullptr, nullptr, key_refusal_error(KeyRefusal::running)};
  if (first.not_kept_reason) return {nullptr, nullptr, key_refusal_error(*first.not_kept_reason)};
  replayed_ = first.replay();
  return {nullptr, &replayed_};
}

}  // namespace p2p
