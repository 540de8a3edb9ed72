// KeyRegister: serves the orders for Idempotency-Keys on the writer. It keeps their records in the store `key_store`, so they are as
// durable as the data of services, and reach the next writer in the same way.
//
// Threads: the main loop.
#pragma once

#include "service_store/request_keys/key_index.hpp"
#include "service_store/store_files.hpp"
#include "service_store/store_writer.hpp"

namespace p2p {

class KeyRegister {
 public:
  using Authenticate = std::function<Result<CallerPtr>(std::string_view token)>;

  KeyRegister(ClusterContext& node, StoreWriter& writer, const StoreFiles& files, Authenticate authenticate);

  /// For a request with the verb `key_order`. The result has a `refusal`, a sealed `response`, or neither.
  void serve(const StoreRequest& request, NodeDone done);
  void tick();

 private:
  struct Operation {
    KeyOrder order;
    NodeDone done;
    int conflicts = 0;
  };
  using OperationPtr = std::shared_ptr<Operation>;
  using Changed = std::move_only_function<void(const Result<void>&)>;

  [[nodiscard]] Result<void> check_claimant(const KeyOrder& order) const;
  [[nodiscard]] bool is_holder_lost(const KeyRecord& record) const;
  void decide(const OperationPtr& operation, const KeyRow& row, bool is_from_store);
  void decide_from_store(const OperationPtr& operation);
  void keep_response(const OperationPtr& operation, KeyRow row);
  void conclude(const OperationPtr& operation, const Result<void>& changed);
  void replay(const OperationPtr& operation, KeyRecord record, std::size_t next_part);
  void give_up(const OperationPtr& operation, const Error& error) const;

  void read(const std::string& name, std::move_only_function<void(Result<KeyRow>)> done);
  /// Puts or removes the row, if it still has `row.version`.
  void change(const std::string& name, const KeyRow& row, Changed done);
  void drop_response(const std::string& name);
  void survey(const std::string& after);
  void sweep();

  ClusterContext& node_;
  StoreWriter& writer_;
  const StoreFiles& files_;
  const Authenticate authenticate_;
  KeyIndex index_;
  std::optional<std::string> term_;  // that the index is from; none while this node is not the writer
  Instant survey_at_{};
  std::size_t removals_ = 0;  // under way
};

}  // namespace p2p
