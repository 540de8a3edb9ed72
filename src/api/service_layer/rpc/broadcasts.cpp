#include "service_layer/rpc/broadcasts.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <p2p/convert.hpp>

#include "fleet/completion.hpp"
#include "model/rights.hpp"
#include "service_layer/http/gzip.hpp"
#include "service_layer/problem.hpp"
#include "service_layer/rpc/hidden_exception.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds broadcast_keepalive{15};  // proxies close silent streams
constexpr std::string_view digits = "0123456789abcdefghjkmnpqrstvwxyz";

FanOutRow too_large(FanOutRow row, const char* what) {
  row.outcome = "method_failed";
  row.result = {};
  row.error.emplace(Errc::too_large, what);
  return row;
}

/// 0 if the broadcast asks for all nodes.
std::size_t successes_asked_for(const BroadcastOptions& options, std::size_t nodes) {
  return options.quorum ? options.quorum->resolve(nodes, 1) : options.first.value_or(0);
}

}  // namespace

/// One broadcast: its rows as JSON text, and the client that waits for them.
class Broadcasts::Run final : private BroadcastListener, private HttpExchangeListener {
 public:
  Run(Broadcasts& all, std::string id_in, const Request& request, HttpExchange& exchange,
      Completion completion)
      : id(std::move(id_in)),
        owner_(all),
        exchange_(&exchange),
        request_(copy_request(request)),
        format_(negotiate_format(request.headers.accept)),
        completion_(std::move(completion)) {}
  ~Run() {
    executor().cancel(keepalive_timer_);
    if (broadcast_ != nullptr) broadcast_->detach_listener();
  }

  void start(BroadcastOptions options, ChosenNodes nodes) {
    for (const std::string& node : nodes.left) completion_.add(node, "dead");
    // A roaming machine that is away never counts towards max_failures.
    if (!std::exchange(options.skip_off, true))
      std::erase_if(nodes.off, [this](const FanOutRow& row) { return !completion_.is_roaming(row.node); });
    self_excluded_ = nodes.self_excluded;
    left_ = to_value(nodes.left);
    target_domain_ = options.target_domain;
    method_ = options.method;
    is_detached_ = options.is_detached;
    const Request& request = **request_;
    BroadcastOrigin origin{request.caller, request.http.client_name().text(), request.call_options()};
    broadcast_ =
        std::make_shared<Broadcast>(std::move(options), std::move(nodes.ids), std::move(origin),
                                    owner_.api_.rpc, executor(), static_cast<BroadcastListener&>(*this));
    rows_.resize(broadcast_->nodes().size());
    if (format_ != ResponseFormat::json) begin_stream();
    broadcast_->start(std::move(nodes.off));
    exchange_->set_listener(this);
  }
  void stop(std::string_view why) { broadcast_->stop(why); }

  [[nodiscard]] bool is_open_to(const Caller& caller) const {
    const Caller& starter = *(**request_).caller;
    if (!covers(caller.role, starter.role)) return false;
    // What a rule has allowed is for its user and for administrators.
    if (!starter.rules.empty() && caller.role != Role::admin &&
        !is_same_user(caller, starter.subject, starter.user_id))
      return false;
    const Result<MethodPath> path = MethodPath::parse(method_);
    const auto could_call = [&](const std::string& node) {
      return caller.may_call(*path, node) || !starter.may_call(*path, node);
    };
    return path && std::ranges::all_of(broadcast_->nodes(), could_call);
  }

  [[nodiscard]] std::string stopped_by() const {
    const Value summary = broadcast_->summary();
    return summary["stopped_by"].is_string() ? summary["stopped_by"].as_string() : "none";
  }

  /// The JSON document with the rows received so far, in the order in which the nodes were chosen.
  [[nodiscard]] std::string document() const {
    std::string text = "{\"broadcast_id\":\"" + id + "\",\"results\":[";
    for (const std::string& row : rows_)
      if (!row.empty()) text.append(row).append(",");
    if (text.back() == ',') text.pop_back();
    text += "],";
    return text += summary().substr(1);
  }

  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

  const std::string id;
  Instant ended_at{};  ///< zero while it runs

 private:
  [[nodiscard]] Executor& executor() const { return owner_.api_.runner.executor(); }

  [[nodiscard]] std::string summary() const {
    Value summary = broadcast_->summary();
    summary.set("self_excluded", self_excluded_);
    if (left_.size() > 0) summary.set("left", left_);
    if (const auto& match = (**request_).fact_match) match->report_in(summary);
    completion_.report_in(summary);
    if (!broadcast_->is_over())
      summary.set("complete", false).set("unfinished", to_value(broadcast_->unfinished_nodes()));
    summary.set("target_domain", target_domain_);
    summary.set("running", !broadcast_->is_over());
    summary.set("trace_id", trace_text((**request_).trace));
    return json::dump(summary);
  }

  std::string_view on_row(FanOutRow row) override {
    if (row.error) {
      const Request& request = **request_;
      const std::string_view service = std::string_view(method_).substr(0, method_.find_first_of("/."));
      if (auto hidden = hide_exception(owner_.api_, {request.caller->role, service, method_, request.trace},
                                       *row.error))
        row.error = std::move(hidden);
    }
    std::string_view outcome = row.outcome;
    FanOutRow without{.node = row.node, .outcome = row.outcome, .result = {}, .error = {}};
    without.duration_ms = row.duration_ms;
    without.age_ns = row.age_ns;
    std::string text = json::dump(row.take_value());
    const char* too_much = text.size() > max_row_bytes
                               ? "the result is larger than 1 MiB, the limit per node in a broadcast; the "
                                 "method ran, but its result was dropped; request less data, or call the "
                                 "method on this node alone"
                           : bytes_ + text.size() > max_total_bytes
                               ? "the results exceed 64 MiB in total, the limit for a broadcast, so this "
                                 "node's result was dropped, although the method ran; select fewer nodes"
                               : nullptr;
    if (too_much != nullptr) {
      without = too_large(std::move(without), too_much);
      outcome = without.outcome;
      text = json::dump(without.take_value());
    }
    completion_.add(broadcast_->nodes()[row.index], outcome);
    ++owner_.counts_by_outcome_[std::string(outcome)];
    bytes_ += text.size();
    if (format_ != ResponseFormat::json) send("row", text, false);
    rows_[row.index] = std::move(text);
    return outcome;
  }

  void on_broadcast_ended() override {
    ended_at = owner_.api_.clock.now();
    executor().cancel(std::exchange(keepalive_timer_, 0));
    if (HttpExchange* exchange = std::exchange(exchange_, nullptr)) {
      exchange->set_listener(nullptr);
      respond(*exchange);
    }
    owner_.on_ended(*this);
  }

  void respond(HttpExchange& exchange) {
    ApiContext& api = owner_.api_;
    if (format_ == ResponseFormat::json) {
      api.response_headers.clear();
      const std::string body = document();
      record_response(api, (**request_).route, 200, (**request_).trace, "POST /admin/broadcast",
                      (**request_).started);
      append_trace_header((**request_).trace, api.response_headers);
      return send_response(api, exchange, accepts_gzip((**request_).headers.accept_encoding), {.body = body});
    }
    std::string last;
    append_piece("summary", "{\"broadcast_id\":\"" + id + "\"," + summary().substr(1), true, last);
    exchange.send(last);
    exchange.end();
  }

  // ---- streamed responses

  void begin_stream() {
    p2p::begin_stream(owner_.api_, **request_, *exchange_, content_type_of(format_));
    Value ids = Value::array();
    for (const std::string& node : broadcast_->nodes()) ids.push_back(node);
    Value start{{"broadcast_id", id}, {"total_count", broadcast_->nodes().size()}, {"nodes", ids}};
    if (const auto& match = (**request_).fact_match) match->report_in(start);
    send("start", json::dump(start), true);
    schedule_keepalive();
  }

  /// Appends a piece of the stream. If `named`, the object is wrapped: {"<name>": object}.
  void append_piece(std::string_view name, std::string_view object, bool is_labelled,
                    std::string& out) const {
    begin_piece(format_, name, out);
    if (is_labelled) out.append("{\"").append(name).append("\":");
    out.append(object);
    if (is_labelled) out += '}';
    end_piece(format_, out);
  }

  /// Sends a piece. While the client reads too slowly, no further nodes are called.
  void send(std::string_view name, std::string_view object, bool is_labelled) {
    if (exchange_ == nullptr) return;
    std::string piece;
    append_piece(name, object, is_labelled, piece);
    exchange_->send(piece);
    if (exchange_->queued() < stream_buffer_limit) return;
    broadcast_->set_paused(true);
    exchange_->on_writable([this] { broadcast_->set_paused(false); });
  }

  void schedule_keepalive() {
    keepalive_timer_ = executor().post_at(owner_.api_.clock.now() + broadcast_keepalive, [this] {
      Value nodes = Value::array();
      for (const std::string& node : broadcast_->unfinished_nodes()) nodes.push_back(node);
      const std::size_t total = rows_.size(), done = total - nodes.size();
      send("waiting", json::dump(Value{{"done", done}, {"total_count", total}, {"nodes", nodes}}), true);
      schedule_keepalive();
    });
  }

  void on_client_disconnected() override {
    if (!is_detached_) broadcast_->stop("client");  // before it is resumed, or it would call further nodes
    broadcast_->set_paused(false);
  }

  Broadcasts& owner_;
  HttpExchange* exchange_;  // null once the response was sent
  std::shared_ptr<RequestCopy> request_;
  const ResponseFormat format_;
  Completion completion_;
  std::shared_ptr<Broadcast> broadcast_;
  std::vector<std::string> rows_;  // by index of the node; empty: not received yet
  std::size_t bytes_ = 0;
  Executor::TimerId keepalive_timer_ = 0;
  bool self_excluded_ = false, is_detached_ = false;
  Value left_, target_domain_;
  std::string method_;
};

Broadcasts::Broadcasts(ApiContext& api)
    : api_(api),
      last_number_(static_cast<std::uint64_t>(
          std::chrono::duration_cast<std::chrono::milliseconds>(api.clock.wall().time_since_epoch())
              .count())) {}

Broadcasts::~Broadcasts() = default;

void Broadcasts::run(const Request& request, HttpExchange& exchange, BroadcastOptions options,
                     ChosenNodes nodes, const NodeRows& rows) {
  forget_old();
  std::string id = "bc-";
  for (std::uint64_t number = ++last_number_; number > 0; number /= digits.size())
    id.insert(id.begin() + 3, digits[number % digits.size()]);
  ++running_;
  Completion completion(rows, successes_asked_for(options, nodes.ids.size()));
  Run& run = *(runs_[id] = std::make_unique<Run>(*this, id, request, exchange, std::move(completion)));
  run.start(std::move(options), std::move(nodes));
}

void Broadcasts::on_ended(Run& run) {
  --running_;
  ++counts_by_stop_reason_[run.stopped_by()];
  ended_ids_.push_back(run.id);
  kept_bytes_ += run.bytes();
  while (ended_ids_.size() > max_kept || (kept_bytes_ > max_kept_bytes && ended_ids_.size() > 1)) {
    const auto oldest = runs_.find(ended_ids_.front());
    ended_ids_.pop_front();
    kept_bytes_ -= oldest->second->bytes();
    api_.runner.executor().post(
        [gone = std::shared_ptr<Run>(std::move(oldest->second))] {});  // it may be the caller
    runs_.erase(oldest);
  }
}

void Broadcasts::forget_old() {
  const Instant now = api_.clock.now();
  while (!ended_ids_.empty()) {
    const auto run = runs_.find(ended_ids_.front());
    if (run != runs_.end() && now - run->second->ended_at < kept_for) return;
    if (run != runs_.end()) {
      kept_bytes_ -= run->second->bytes();
      runs_.erase(run);
    }
    ended_ids_.pop_front();
  }
}

std::shared_ptr<const std::string> Broadcasts::find(std::string_view id) {
  forget_old();
  const auto run = runs_.find(id);
  return run == runs_.end() ? nullptr : std::make_shared<const std::string>(run->second->document());
}

Result<void> Broadcasts::check_access(std::string_view id, const Caller& caller) const {
  const auto run = runs_.find(id);
  if (run == runs_.end() || run->second->is_open_to(caller)) return {};
  return fail(
      Errc::forbidden,
      "the token cannot read this broadcast, which was started with a role or scope that the token lacks",
      Value{{"hint", "use the token that started it"}});
}

bool Broadcasts::cancel(std::string_view id) {
  const auto run = runs_.find(id);
  if (run != runs_.end()) run->second->stop("deleted");
  return run != runs_.end();
}

}  // namespace p2p
