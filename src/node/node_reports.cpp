#include "node/node_reports.hpp"

#include <utility>

#include "base/json.hpp"

namespace p2p {

struct NodeReports::Round {
  std::vector<std::string> waiting;
  std::size_t running = 0;
  std::string body;
  Job done;
};

void NodeReports::refresh(std::vector<std::string> nodes, std::chrono::milliseconds max_age,
                          std::uint64_t version, const std::string& also, Job done) {
  const Instant now = clock_.now();
  std::erase_if(nodes, [&](const std::string& node) {
    const Report* const known = find(node);
    return known != nullptr && now - known->at < max_age;
  });
  const auto round = std::make_shared<Round>();
  round->waiting = std::move(nodes);
  round->body = json::dump(Value{{"version", version}, {"service", also}});
  round->done = std::move(done);
  ask_next(round);
}

void NodeReports::ask_next(const std::shared_ptr<Round>& round) {
  while (!round->waiting.empty() && round->running < max_requests) {
    const std::string node = std::move(round->waiting.back());
    round->waiting.pop_back();
    ++round->running;
    send_({.node = node,
           .purpose = "deployments " + std::to_string(++requests_),  // of its own: rounds may overlap
           .target = "/peer/deployments",
           .json = round->body,
           .timeout = timeout},
          [this, round, node, alive = alive_](const Result<std::string>& response) {
            if (!*alive) return;
            take(node, response);
            --round->running;
            ask_next(round);
          });
  }
  if (round->waiting.empty() && round->running == 0 && round->done) std::exchange(round->done, {})();
}

void NodeReports::take(const std::string& node, const Result<std::string>& response) {
  const Result<Value> document = response ? json::parse(*response) : fail(response.error());
  if (!document) {
    if (response || response.error().code() != Errc::not_found) return;
    reports_[node] = {.at = clock_.now(), .folder = {}, .services = {}, .is_unsuitable = true};
    return;
  }
  const Value &folder = (*document)["folder"], &services = (*document)["services"];
  Report report{.at = clock_.now(), .folder = folder.is_string() ? folder.as_string() : "", .services = {}};
  if (const Value& problem = (*document)["problem"]; problem.is_string())
    report.problem = problem.as_string().substr(0, 500);
  if (services.is_array())
    for (const Value& row : services.as_array())
      if (Result<ServiceReport> service = ServiceReport::parse(row))
        report.services[service->service] = *std::move(service);
  reports_[node] = std::move(report);
}

const NodeReports::Report* NodeReports::find(std::string_view node) const {
  const auto found = reports_.find(node);
  return found == reports_.end() ? nullptr : &found->second;
}

void NodeReports::forget_except(const std::function<bool(std::string_view node)>& is_known) {
  std::erase_if(reports_, [&](const auto& known) { return !is_known(known.first); });
}

}  // namespace p2p
