#include "service_store/store_link.hpp"

#include "model/error_table.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_store_batch = 256, max_store_batch_bytes = std::size_t{1} << 20;
constexpr std::chrono::milliseconds store_retry_pause{100};
constexpr PeerRoute store_ticket_route{.verb = "POST",
                                       .pattern = "/peer/stores/ticket",
                                       .timeout = std::chrono::seconds(3),
                                       .keeps_connection = true};
constexpr PeerRoute store_batch_route{
    .verb = "POST",
    .pattern = "/peer/stores/requests",
    .max_request = 4 * max_store_batch_bytes,
    .max_response = 4 * max_store_batch_bytes,
    .response_limits = {.values = 2 * max_store_batch_bytes},
    .timeout = StoreWriter::time_in_queue + StoreWriter::time_for_round + std::chrono::seconds(2),
    .keeps_connection = true};

Value store_result_row(Result<Value> result) {
  if (result) return {{"result", *std::move(result)}};
  const Error& error = result.error();
  return {{"code", error_entry(error.code()).name}, {"message", error.message()}, {"detail", error.detail()}};
}

Result<Value> read_store_result(const Value& row, bool is_write) {
  if (const Value* const result = row.find("result")) return *result;
  const std::optional<Errc> code = errc_of_name(plain_text(row["code"]));
  return fail(code ? Error(*code, plain_text(row["message"]), row["detail"])
                   : store_response_lost(is_write, "the writer's response is invalid"));
}

}  // namespace

StoreLink::StoreLink(NodeContext& node, StoreWriter& writer) : node_(node), writer_(writer) {
  node.peers.handle(store_batch_route, std::bind_front(&StoreLink::serve, this));
  node.peers.handle(store_ticket_route, [this](const PeerCall& call, NodeDone reply) {
    if (!node_.leadership.is_networked())
      return reply(fail(Errc::conflict, "in local mode, each node reads the stores itself"));
    if (auto writes = node_.leadership.check_may_write(); !writes) return reply(fail(writes.error()));
    reply(Value{{"ticket", tickets_[call.from.subject] = std::to_string(node_.random.next())}});
  });
}

void StoreLink::submit(QueuedStoreRequest request) {
  queue_.push(std::move(request));
  if (!is_busy_) resume_after({});
}

void StoreLink::resume_after(std::chrono::milliseconds pause) {
  is_busy_ = true;
  node_.loop.post_at(node_.clock.now() + pause, [this] { resume(); });
}

void StoreLink::resume() {
  tick();
  if (!queue_.waiting.empty() && !node_.leadership.check_may_write()) return ask_for_ticket();
  is_busy_ = false;
  for (QueuedStoreRequest& each : std::exchange(queue_.waiting, {})) {
    const auto kept = std::make_shared<QueuedStoreRequest>(std::move(each));
    auto done = [this, kept](Result<Value> result) {
      if (!settle(std::move(*kept), std::move(result)) && !is_busy_) resume_after(store_retry_pause);
    };
    writer_.submit(kept->request, std::move(done), kept->deadline);
  }
}

void StoreLink::ask_for_ticket() {
  const ClusterViewPtr view = node_.peers.members();
  const std::vector<std::string>& all = node_.leadership.coordinators();
  const ClusterMember* const asked =
      all.empty() ? node_.leadership.coordinator_in(*view) : view->find(all[candidate_ % all.size()]);
  auto done = [this, id = asked == nullptr ? "" : asked->id](const Result<Value>& response) {
    if (response) return send(id, (*response)["ticket"]);
    last_error_ = store_not_reached(response.error().code() == Errc::not_found
                                        ? "the coordinator " + id + " runs an earlier release; upgrade it"
                                        : "no writer responds (" + response.error().message() +
                                              "); see `p2p_admin coordinators`");
    ++candidate_;
    resume_after(store_retry_pause);
  };
  if (asked == nullptr) return done(fail(Errc::node_unreachable, "the coordinator is off or unreachable"));
  if (asked->is_self) return done(fail(node_.leadership.not_leader()));
  node_.peers.request(store_ticket_route, {.node = asked->id, .body = Value::object()}, std::move(done));
}

void StoreLink::send(const std::string& to, const Value& ticket) {
  tick();
  last_error_ = store_not_reached("the writer " + to + " does not respond in time");
  Array messages;
  std::size_t bytes = 0;
  StoreBatch batch = queue_.take([&](const QueuedStoreRequest& each) {
    bytes += each.request.value.size();
    if (messages.size() == max_store_batch || bytes > max_store_batch_bytes) return false;
    messages.push_back(each.request.message());
    messages.back().set("wait_ms", (each.deadline - node_.clock.now()) / std::chrono::milliseconds(1));
    return true;
  });
  if (batch.empty()) return resume();
  node_.peers.request(
      store_batch_route, {.node = to, .body = {{"ticket", ticket}, {"requests", std::move(messages)}}},
      [this, batch = std::move(batch)](const Result<Value>& response) mutable {
        StoreBatch later = std::exchange(queue_.waiting, {});  // those that are sent again keep their place
        bool has_progress = false;
        for (std::size_t i = 0; i < batch.size(); ++i) {
          const bool is_write = batch[i].request.is_write();
          has_progress |= settle(std::move(batch[i]),
                                 response ? read_store_result((*response)["results"][i], is_write)
                                          : fail(store_response_lost(is_write, response.error().message())));
        }
        std::ranges::move(later, std::back_inserter(queue_.waiting));
        resume_after(has_progress ? std::chrono::milliseconds() : store_retry_pause);
      });
}

bool StoreLink::settle(QueuedStoreRequest request, Result<Value> result) {
  if (result || !may_resend_to_store(result.error())) {
    request.done(std::move(result));
    return true;
  }
  last_error_ = result.error();
  queue_.waiting.push_back(std::move(request));
  return false;
}

void StoreLink::serve(const PeerCall& call, NodeDone reply) {
  const Value& messages = call.body["requests"];
  if (!messages.is_array() || messages.size() == 0 || messages.size() > max_store_batch)
    return reply(fail(Errc::invalid_request, "requests: expected a list of 1 to 256 requests"));
  const auto ticket = tickets_.find(call.from.subject);
  if (ticket == tickets_.end() || call.body["ticket"] != Value(ticket->second))
    return reply(fail(Errc::conflict, "the request has arrived before, or too late"));
  tickets_.erase(ticket);
  struct Gathered {
    Array rows;
    NodeDone reply;
    std::size_t count = 0, bytes = 0;
  };
  const auto all = std::make_shared<Gathered>(Gathered{Array(messages.size()), std::move(reply)});
  for (std::size_t i = 0; i < messages.size(); ++i) {
    Result<StoreRequest> request = StoreRequest::read_message(messages[i]);
    auto done = [all, i, is_read = request && !request->is_write()](Result<Value> result) {
      if (result && is_read && all->bytes > max_store_batch_bytes)
        result = fail(store_not_reached("too many large values are read at a time"));
      if (result) all->bytes += json::dump(*result).size();
      all->rows[i] = store_result_row(std::move(result));
      if (++all->count == all->rows.size()) all->reply(Value{{"results", std::move(all->rows)}});
    };
    if (request) request->node = call.from.subject;
    std::chrono::milliseconds wait = StoreWriter::time_in_queue;
    if (const Value& left = messages[i]["wait_ms"]; left.kind() == Value::Kind::integer)
      wait = std::clamp(std::chrono::milliseconds(left.as_int()), {}, wait);
    request ? writer_.submit(*std::move(request), std::move(done), node_.clock.now() + wait)
            : done(fail(request.error()));
  }
}

}  // namespace p2p
