#include "service_store/store_link.hpp"

#include "feature/placements.hpp"
#include "fleet/writer_relay.hpp"
#include "model/value_text.hpp"
#include "service_store/request_keys/key_register.hpp"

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
    .response_limits = {.values = 2 * max_store_batch_bytes, .string = max_sealed_response},
    .timeout = StoreWriter::time_in_queue + StoreWriter::time_for_round + std::chrono::seconds(2),
    .keeps_connection = true};
constexpr PeerRoute relayed_store_route = relayed_route(store_batch_route, "/peer/stores/relayed");
/// Short, because a writer that has just died must not use up the time in which requests wait for the election.
constexpr std::chrono::milliseconds relayed_ticket_timeout{1500};
constexpr std::chrono::seconds direct_probe_pause{10};
/// After a longer pause the writer may have died. Asking for a ticket finds that out without risking a write.
constexpr std::chrono::milliseconds next_ticket_lifetime{100};
/// A writer that has handed over in good order responds within this time.
constexpr std::chrono::seconds time_for_former_writer{2};

Result<Value> read_store_result(const Value& response, std::size_t index, const StoreRequest& request) {
  std::optional<Result<Value>> result = read_result_row(response["results"][index]);
  if (result && *result) return *std::move(result);
  const bool is_newer_verb =
      request.verb == StoreRequest::Verb::scan || request.verb == StoreRequest::Verb::write;
  if (is_newer_verb && response["writer"].is_null())
    return fail(
        Errc::unavailable,
        "store: the writer runs a release without store_scan and store_write; upgrade the coordinators",
        Value{{"sent", false}});
  return fail(result ? result->error()
                     : store_response_lost(request.is_write(), "the writer's response is invalid"));
}

}  // namespace

StoreLink::StoreLink(ServiceStoreContext& node, StoreWriter& writer, KeyRegister& keys)
    : node_(node), writer_(writer), keys_(keys) {
  node.peers.handle(store_ticket_route, std::bind_front(&StoreLink::serve_ticket, this));
  node.peers.handle(store_batch_route, [this](const PeerCall& call, NodeDone reply) {
    serve(call.from.subject, call.body, std::move(reply));
  });
  handle_relayed(node.peers, node.leadership, relayed_store_route,
                 [this](const std::string& from, const Value& body, NodeDone reply) {
                   if (body["requests"].is_null()) return reply(issue_ticket(from));
                   serve(from, body, std::move(reply));
                 });
}

// ---------------------------------------------------------------- this node's requests

void StoreLink::tick() {
  expire();
  give_up_on_former_writer();
  if (is_busy_ || unserved_.empty()) return;
  if (node_.leadership.check_may_write()) return on_writer_reached();
  ask_for_ticket();
}

void StoreLink::submit(QueuedStoreRequest request) {
  unserved_.insert(request.request.store);
  queue_.push(std::move(request));
  if (!is_busy_) resume_soon();
}

void StoreLink::resume_soon() {
  is_busy_ = true;
  node_.loop.post([this] { resume(); });
}

void StoreLink::resume_after(std::chrono::milliseconds pause) {
  is_busy_ = true;
  node_.loop.post_at(node_.clock.now() + pause, [this] { resume(); });
}

void StoreLink::resume() {
  queue_.put_back(std::exchange(refused_, {}));
  expire();
  if (!queue_.empty() && node_.clock.now() < next_ticket_until_)
    return send(next_ticket_.writer, next_ticket_.text);
  if (!queue_.empty() && !node_.leadership.check_may_write()) return ask_for_ticket();
  is_busy_ = false;
  for (QueuedStoreRequest& each : queue_.take([](const QueuedStoreRequest&) { return true; })) {
    const auto kept = std::make_shared<QueuedStoreRequest>(std::move(each));
    auto done = [this, kept](Result<Value> result) {
      if (settle(*kept, std::move(result))) return;
      refused_.push_back(std::move(*kept));
      if (!is_busy_) resume_after(store_retry_pause);
    };
    run_here(kept->request, std::move(done), kept->deadline);
  }
}

void StoreLink::ask_for_ticket() {
  for (const std::string& store : queue_.stores()) unserved_.insert(store);
  next_ticket_until_ = {};
  is_busy_ = true;
  const Instant now = node_.clock.now();
  if (auto paths = paths_to_writer(node_.peers, node_.leadership); paths != paths_) {
    paths_ = std::move(paths);
    candidate_ = 0;
  }
  if (paths_.empty())
    return on_writer_missed(Error(Errc::node_unreachable, "the coordinator is off or unreachable"), now);
  const std::string& id = paths_[candidate_ % paths_.size()];
  exchange(store_ticket_route, {.node = id, .body = Value::object()},
           [this, id, now](const Result<Value>& response) {
             if (!response) return on_writer_missed(response.error(), now);
             on_writer_reached();
             if ((*response)["writer"] == Value(paths_.front())) probe_direct_path();
             send(id, (*response)["ticket"]);
           });
}

void StoreLink::exchange(const PeerRoute& route, PeerMessage message, NodeDone done) {
  awaited_ = std::make_shared<Exchange>(Exchange{message.node, node_.clock.now(), std::move(done)});
  node_.peers.request(route, std::move(message),
                      [this, weak = std::weak_ptr(awaited_)](Result<Value> response) {
                        if (!weak.expired()) std::exchange(awaited_, {})->done(std::move(response));
                      });
}

/// A machine without power closes no connection, and the timeout is longer than an election.
void StoreLink::give_up_on_former_writer() {
  if (awaited_ == nullptr || node_.clock.now() < awaited_->sent_at + time_for_former_writer) return;
  const std::vector<std::string> paths = paths_to_writer(node_.peers, node_.leadership);
  const bool has_successor =
      !paths.empty() && paths.front() != paths_.front() && paths.front() != awaited_->node;
  if (!has_successor && !node_.leadership.check_may_write()) return;
  const std::shared_ptr<Exchange> lost = std::exchange(awaited_, {});
  lost->done(fail(Errc::node_unreachable, lost->node + " has not responded, and the writer has changed"));
}

void StoreLink::on_writer_reached() {
  failures_ = 0;
  unserved_.clear();
  for (const std::string& store : std::exchange(cut_off_, {})) {
    node_.log.info("Store", "{}: reaches its store again", store);
    node_.store_problems->set_store_problem(store, "");
  }
}

void StoreLink::on_writer_missed(const Error& error, Instant asked_at) {
  last_error_ = store_not_reached(
      error.code() == Errc::not_found
          ? "the coordinator " + paths_[candidate_ % paths_.size()] + " runs an earlier release; upgrade it"
          : "no writer responds (" + error.message() + "); see `p2p_admin coordinators`");
  ++candidate_;
  if (failures_++ == 0) failing_since_ = asked_at;
  if (failures_ > paths_.size() && node_.clock.now() - failing_since_ >= time_until_cut_off)
    for (const std::string& store : unserved_) {
      if (store == key_store || !cut_off_.insert(store).second) continue;
      node_.log.warn("Store", "{}: {}", store, last_error_.message());
      node_.store_problems->set_store_problem(store, last_error_.message());
    }
  resume_after(store_retry_pause);
}

/// Runs beside the requests, so that none of them waits for a path that is still broken.
void StoreLink::probe_direct_path() {
  if (node_.clock.now() < probe_direct_at_) return;
  probe_direct_at_ = node_.clock.now() + direct_probe_pause;
  node_.peers.request(store_ticket_route, {.node = paths_.front(), .body = Value{{"probe", true}}},
                      [this](const Result<Value>& response) {
                        if (response) candidate_ = 0;
                      });
}

void StoreLink::send(const std::string& to, const Value& ticket) {
  expire();
  next_ticket_until_ = {};
  last_error_ = store_not_reached("the writer " + to + " does not respond in time");
  Array messages;
  std::size_t bytes = 0;
  StoreBatch batch = queue_.take([&](const QueuedStoreRequest& each) {
    if (messages.size() == max_store_batch || bytes > max_store_batch_bytes) return false;
    Value message = each.request.message();
    const Value& params = std::as_const(message)["params"];
    bytes += params.is_string() ? params.as_string().size() : each.request.bytes();
    if (bytes > max_store_batch_bytes && !messages.empty()) return false;
    message.set("wait_ms", (each.deadline - node_.clock.now()) / std::chrono::milliseconds(1));
    messages.push_back(std::move(message));
    return true;
  });
  if (batch.empty()) return resume();
  exchange(store_batch_route, {.node = to, .body = {{"ticket", ticket}, {"requests", std::move(messages)}}},
           [this, to, batch = std::move(batch)](const Result<Value>& response) mutable {
             on_batch_ended(to, std::move(batch), response);
           });
}

void StoreLink::on_batch_ended(const std::string& to, StoreBatch batch, const Result<Value>& response) {
  for (std::size_t i = 0; i < batch.size(); ++i) {
    const StoreRequest& request = batch[i].request;
    if (!response) unserved_.insert(request.store);
    Result<Value> result = response
                               ? read_store_result(*response, i, request)
                               : fail(store_response_lost(request.is_write(), response.error().message()));
    if (!settle(batch[i], std::move(result))) refused_.push_back(std::move(batch[i]));
  }
  // A coordinator that has passed the batch on does not know the next ticket.
  if (response && refused_.empty() && (*response)["writer"] == Value(to) &&
      (*response)["ticket"].is_string()) {
    on_writer_reached();
    next_ticket_ = {(*response)["ticket"].as_string(), to};
    next_ticket_until_ = node_.clock.now() + next_ticket_lifetime;
  }
  refused_.size() < batch.size() ? resume_soon() : resume_after(store_retry_pause);
}

bool StoreLink::settle(QueuedStoreRequest& request, Result<Value> result) {
  if (!result && may_resend_to_store(result.error())) {
    last_error_ = result.error();
    return false;
  }
  request.done(std::move(result));
  return true;
}

// ---------------------------------------------------------------- requests of other nodes

void StoreLink::serve_ticket(const PeerCall& call, NodeDone reply) {
  if (call.body["probe"] == Value(true)) return reply(Value::object());
  const std::string& from = call.from.subject;
  const std::optional<std::string> writer = writer_to_relay_to(node_.peers, node_.leadership);
  if (!writer) return reply(issue_ticket(from));
  relay_request(node_.peers, relayed_store_route, from,
                {.node = *writer, .body = Value::object(), .timeout = relayed_ticket_timeout},
                [this, from, id = *writer, reply = std::move(reply)](const Result<Value>& response) mutable {
                  if (!response) return reply(fail(Errc::unavailable, response.error().message()));
                  const Ticket& ticket = tickets_[from] = {plain_text((*response)["ticket"]), id};
                  reply(Value{{"ticket", ticket.text}, {"writer", id}});
                });
}

Result<Value> StoreLink::issue_ticket(const std::string& from) {
  if (!node_.leadership.is_networked())
    return fail(Errc::conflict, "in local mode, each node reads the stores itself");
  if (auto writes = node_.leadership.check_may_write(); !writes) return fail(writes.error());
  const Ticket& ticket = tickets_[from] = {std::to_string(node_.random.next()), node_.facts.node_id};
  return Value{{"ticket", ticket.text}};
}

/// A batch goes to the issuer of its ticket even after an election, since only that node can say that it had no effect.
void StoreLink::serve(const std::string& from, const Value& body, NodeDone reply) {
  const Value& messages = body["requests"];
  if (!messages.is_array() || messages.size() == 0 || messages.size() > max_store_batch)
    return reply(fail(Errc::invalid_request, "requests: expected a list of 1 to 256 requests"));
  const auto ticket = tickets_.find(from);
  if (ticket == tickets_.end() || body["ticket"] != Value(ticket->second.text))
    return reply(fail(Errc::conflict, "the request has arrived before, or too late"));
  const std::string writer = tickets_.extract(ticket).mapped().writer;
  if (writer != node_.facts.node_id)
    return relay_request(node_.peers, relayed_store_route, from, {.node = writer, .body = body},
                         std::move(reply));
  // Issued before the batch runs, so that a slow batch cannot replace a ticket that the node has asked for since.
  Value response = issue_ticket(from).value_or(Value::object());
  response.set("writer", writer);
  run_batch(from, messages, [response = std::move(response), reply = std::move(reply)](Array rows) mutable {
    response.set("results", std::move(rows));
    reply(std::move(response));
  });
}

void StoreLink::run_batch(const std::string& from, const Value& messages, RowsDone reply) {
  struct Gathered {
    Array rows;
    RowsDone reply;
    std::size_t count = 0, bytes = 0;
  };
  const auto all = std::make_shared<Gathered>(Gathered{Array(messages.size()), std::move(reply)});
  for (std::size_t i = 0; i < messages.size(); ++i) {
    Result<StoreRequest> request = StoreRequest::read_message(messages[i]);
    auto done = [all, i, is_read = request && !request->is_write()](Result<Value> result) {
      if (result && is_read && all->bytes > max_store_batch_bytes)
        result = fail(store_not_reached("too many large values are read at a time"));
      if (result) all->bytes += json::dump(*result).size();
      all->rows[i] = result_row(std::move(result));
      if (++all->count == all->rows.size()) all->reply(std::move(all->rows));
    };
    if (request) request->node = from;
    std::chrono::milliseconds wait = StoreWriter::time_in_queue;
    if (const Value& left = messages[i]["wait_ms"]; left.kind() == Value::Kind::integer)
      wait = std::clamp(std::chrono::milliseconds(left.as_int()), {}, wait);
    request ? run_here(*std::move(request), std::move(done), node_.clock.now() + wait)
            : done(fail(request.error()));
  }
}

void StoreLink::run_here(StoreRequest request, NodeDone done, Instant deadline) {
  if (request.verb == StoreRequest::Verb::key_order) return keys_.serve(request, std::move(done));
  writer_.submit(std::move(request), std::move(done), deadline);
}

}  // namespace p2p
