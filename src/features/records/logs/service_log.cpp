#include "records/logs/service_log.hpp"

#include <utility>

namespace p2p {

ServiceLog::ServiceLog(std::shared_ptr<ServiceHistory> history, JournalReaders& journal,
                       std::unique_ptr<system_service::LogLines> live)
    : history_(std::move(history)), live_(std::move(live)) {
  if (history_->step() == JournalSteps::Step::done) return;
  try {
    search_ = journal.open(history_);
  } catch (const Error& error) {
    history_->give_up(error.message());
  }
}

std::vector<Value> ServiceLog::next() {
  if (search_ != nullptr) {
    try {
      std::vector<Value> rows = search_->next();
      if (!search_->is_finished()) return rows;
      search_.reset();
      if (!rows.empty()) return rows;
    } catch (const Error& error) {
      search_.reset();
      history_->give_up(error.message());
    }
  }
  std::vector<Value> rows = history_->take_rows();
  return rows.empty() && live_ != nullptr ? live_->next() : std::move(rows);
}

void ServiceLog::notify(std::function<void()> callback) {
  if (search_ != nullptr)
    search_->notify(std::move(callback));
  else if (live_ != nullptr)
    live_->notify(std::move(callback));
}

}  // namespace p2p
