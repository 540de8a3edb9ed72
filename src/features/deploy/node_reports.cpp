#include "deploy/node_reports.hpp"

#include <utility>

namespace p2p {

void NodeReports::refresh(std::vector<std::string> nodes, std::chrono::milliseconds max_age,
                          std::uint64_t version, const std::string& also, Job done) {
  const Instant now = peers_.loop().clock().now();
  std::erase_if(nodes, [&](const std::string& node) {
    const Report* const known = find(node);
    return known != nullptr && now - known->at < max_age;
  });
  const auto ask = [this, body = Value{{"version", version}, {"service", also}}](
                       std::size_t, const std::string& node, NodeDone asked) {
    peers_.request(report_route, {.node = node, .body = body},
                   [this, node, asked = std::move(asked)](const Result<Value>& response) mutable {
                     take(node, response);
                     asked(Value());
                   });
  };
  fan_out(peers_.loop(), std::move(nodes), Peers::request_rules, ask,
          [done = std::move(done)](const std::vector<FanOutRow>&) mutable { done(); });
}

void NodeReports::take(const std::string& node, const Result<Value>& document) {
  if (!document && document.error().code() != Errc::not_found) {
    failed_.insert(node);
    return;
  }
  failed_.erase(node);
  if (!document) {
    reports_[node] = {.at = peers_.loop().clock().now(), .folder = {}, .services = {}, .is_unsuitable = true};
    return;
  }
  const Value &folder = (*document)["folder"], &services = (*document)["services"];
  Report report{.at = peers_.loop().clock().now(),
                .folder = folder.is_string() ? folder.as_string() : "",
                .services = {}};
  if (const Value& problem = (*document)["problem"]; problem.is_string())
    report.problem = problem.as_string().substr(0, 500);
  if (const Value& drain = (*document)["drain"]; drain.is_string())
    report.drain = drain == Value("idle") ? DrainStage::idle : DrainStage::leaving;
  if (services.is_array())
    for (const Value& row : services.as_array())
      if (const Result<ServiceReport> service = ServiceReport::parse(row))
        report.services[service->service] = *service;
  reports_[node] = std::move(report);
}

const NodeReports::Report* NodeReports::find(std::string_view node) const {
  const auto found = reports_.find(node);
  return found == reports_.end() ? nullptr : &found->second;
}

bool NodeReports::is_silent(const std::string& node) const {
  const Report* const last = find(node);
  return failed_.contains(node) &&
         (last == nullptr || peers_.loop().clock().now() - last->at > 2 * report_route.timeout);
}

void NodeReports::forget_except(const std::function<bool(std::string_view node)>& is_known) {
  std::erase_if(failed_, std::not_fn(is_known));
  std::erase_if(reports_, [&](const auto& known) { return !is_known(known.first); });
}

}  // namespace p2p
