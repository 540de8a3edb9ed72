// ServiceLog: one call of `system.read_log` that names services, on a node that logs to the journal. It returns the rows
// of a ServiceHistory, and with `follow` continues with the lines that were logged after that was begun.
//
// Threads: the main loop.
#pragma once

#include <memory>

#include "records/journal/journal_readers.hpp"
#include "records/logs/service_history.hpp"

namespace p2p {

class ServiceLog final : public system_service::LogLines {
 public:
  /// `live` follows the ring from the history's end; null without `follow`.
  ServiceLog(std::shared_ptr<ServiceHistory> history, JournalReaders& journal,
             std::unique_ptr<system_service::LogLines> live);

  [[nodiscard]] std::vector<Value> next() override;
  void notify(std::function<void()> callback) override;
  [[nodiscard]] bool is_searching() const override { return search_ != nullptr; }

 private:
  const std::shared_ptr<ServiceHistory> history_;
  std::unique_ptr<system_service::JournalLines> search_;
  const std::unique_ptr<system_service::LogLines> live_;
};

}  // namespace p2p
