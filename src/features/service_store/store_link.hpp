// StoreLink: carries the requests of this node's services and its KeyOrders to the writer, and receives those of other nodes there.
//
// A node sends one batch at a time, and first asks for a *ticket*, which is valid for one batch. Asking is safe to repeat, so
// requests wait through an election, and only writes that were under way get an unknown outcome. A batch that arrives twice, or
// after the next one, has no effect. Each response brings the next ticket, so a busy node needs one round trip for a batch.
//
// A node that does not reach the writer asks the other coordinators, which pass its requests on. If that fails too, it reports
// the services concerned to Placements, and keeps asking until a writer responds.
//
// Threads: the main loop.
#pragma once

#include <set>

#include "service_store/service_store_context.hpp"
#include "service_store/store_writer.hpp"

namespace p2p {

class KeyRegister;

class StoreLink {
 public:
  /// Longer than an election.
  static constexpr std::chrono::seconds time_to_find_writer{8}, time_until_cut_off{10};

  StoreLink(ServiceStoreContext& node, StoreWriter& writer, KeyRegister& keys);

  void submit(QueuedStoreRequest request);
  void tick();

 private:
  struct Ticket {
    std::string text, writer;
  };
  struct Exchange {
    std::string node;
    Instant sent_at;
    NodeDone done;
  };
  using RowsDone = std::move_only_function<void(Array)>;

  void expire() { queue_.expire(node_.clock.now(), last_error_); }
  void resume_soon();
  void resume_after(std::chrono::milliseconds pause);
  void resume();
  void ask_for_ticket();
  /// Sends the one request that the link waits for.
  void exchange(const PeerRoute& route, PeerMessage message, NodeDone done);
  void give_up_on_former_writer();
  void on_writer_reached();
  void on_writer_missed(const Error& error, Instant asked_at);
  void probe_direct_path();
  void send(const std::string& to, const Value& ticket);
  void on_batch_ended(const std::string& to, StoreBatch batch, const Result<Value>& response);
  /// False if the request needs another attempt.
  bool settle(QueuedStoreRequest& request, Result<Value> result);

  void serve_ticket(const PeerCall& call, NodeDone reply);
  [[nodiscard]] Result<Value> issue_ticket(const std::string& from);
  void serve(const std::string& from, const Value& body, NodeDone reply);
  void run_batch(const std::string& from, const Value& messages, RowsDone reply);
  void run_here(StoreRequest request, NodeDone done, Instant deadline);

  ServiceStoreContext& node_;
  StoreWriter& writer_;
  KeyRegister& keys_;
  StoreQueue queue_;
  StoreBatch refused_;  // without effect; they return to the front of the queue
  std::shared_ptr<Exchange> awaited_;
  Ticket next_ticket_;
  Instant next_ticket_until_{};
  Error last_error_ = store_not_reached("the writer does not respond");
  std::vector<std::string> paths_;  // as from paths_to_writer
  std::size_t candidate_ = 0;       // among them
  std::size_t failures_ = 0;        // since a writer last responded
  Instant failing_since_{}, probe_direct_at_{};
  std::set<std::string> unserved_;  // the stores that have had a request since then
  std::set<std::string> cut_off_;   // those of them that were reported
  bool is_busy_ = false;
  std::map<std::string, Ticket> tickets_;  // by node
};

}  // namespace p2p
