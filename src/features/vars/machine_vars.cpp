#include "vars/machine_vars.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/var_name.hpp"
#include "vars/cluster_files.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds var_retry_pause{3}, var_poll_interval{60};

}  // namespace

Value var_labels_of(const ClusterMember& machine) {
  Value labels = Value::object();
  for (const auto& [key, value] : machine.labels) labels.set(key, value);
  return labels;
}

MachineVars::MachineVars(NodeContext& node, Serve serve)
    : node_(node),
      serve_(std::move(serve)),
      file_(node.home + '/' + own_vars_file.file_name()),
      services_(node) {
  load();
  node.peers.handle(var_report_route,
                    [this](const PeerCall& call, NodeDone reply) { report(call.body, std::move(reply)); });
}

void MachineVars::erase() {
  settled_.clear();
  newer_.clear();
  situation_.clear();
  save();
  services_.use({}, 0);
}

void MachineVars::load() try {
  const Result<Secret> text = node_.state.read(file_);
  if (!text && text.error().code() == Errc::not_found) return;
  saved_ = text ? text->reveal() : "";
  settled_ = read_stored_vars(json::parse(saved_).value_or(Value()));
  services_.use(settled_, 0);
} catch (const Error&) {
  node_.log.error(
      "Vars", "{} cannot be read; services that use variables start when the coordinator responds", file_);
}

void MachineVars::save() {
  const std::string text = json::dump(stored_vars(settled_));
  if (text == saved_ && !writes_.is_busy()) return save_error_.clear();
  writes_.replace([&state = node_.state, file = file_, text] { return state.write(file, text); },
                  [this, text](const Result<void>& written) {
                    save_error_ = written ? ""
                                          : "its variables are in use, but cannot be saved: " +
                                                written.error().message();
                    if (written) saved_ = text;
                  });
}

void MachineVars::tick() {
  services_.update();
  if (!save_error_.empty()) save();
  const ClusterViewPtr machines = node_.peers.machines();
  const ClusterMember* const self = machines->find(node_.facts.node_id);
  const ClusterMember* const writer =
      node_.leadership.is_networked() ? node_.leadership.coordinator_in(*machines) : self;
  if (self == nullptr || writer == nullptr || (!writer->is_self && writer->level() < vars_level))
    return situation_.clear();
  if (!waiting_.empty()) return;
  const std::string situation = fmt::format("{} {} {} {} {}", writer->id, writer->tag("inst"),
                                            writer->status_since.time_since_epoch().count(),
                                            self->incarnation, json::dump(var_labels_of(*self)));
  if (std::exchange(situation_, situation) != situation || node_.clock.now() >= fetch_at_) fetch([] {});
}

void MachineVars::fetch(Job done) {
  const ClusterViewPtr machines = node_.peers.machines();
  const ClusterMember* const self = machines->find(node_.facts.node_id);
  if (self == nullptr) return done();
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  const auto finish = [this, machine = RuleMachine{self->id, self->labels}](const Result<Value>& response) {
    fetch_at_ = node_.clock.now() + var_retry_pause;
    table_version_ = 0;
    const Result<void> taken = response ? take(*response, machine) : fail(response.error());
    fetch_error_ = taken ? "" : "it cannot fetch its variables: " + taken.error().message();
    for (Job& job : std::exchange(waiting_, {})) job();
  };
  Value stamps = Value::object();
  for (const VarEntry& entry : settled_)
    if (entry.selection.selects({self->id, self->labels})) stamps.set(entry.key(), entry.stamp);
  const Value request{
      {"labels", var_labels_of(*self)}, {"instance", node_.facts.instance}, {"stamps", std::move(stamps)}};
  if (node_.leadership.check_may_write()) return finish(serve_(self->id, request));
  node_.leadership.forward_to_leader(own_vars_route, {.body = request}, finish);
}

Result<void> MachineVars::take(const Value& response, const RuleMachine& self) try {
  VarEntries entries = read_stored_vars(response["vars"]);
  const std::int64_t change = response["change_id"].as_int();
  const bool is_trial = response["trial"].as_bool();
  table_version_ = response["version"].as_int();
  keep_newer(entries, self);
  if (!is_trial) {
    settled_ = entries;
    save();
  }
  const bool has_readers =
      std::ranges::any_of(entries, [](const VarEntry& entry) { return !entry.services.empty(); });
  if (response["changing"] != Value(true) && newer_.empty())
    fetch_at_ = node_.clock.now() + var_poll_interval * (has_readers ? 1 : 10);
  services_.use(std::move(entries), change, is_trial);
  return {};
} catch (const Error&) {
  return fail(Errc::parse_error, "the response is malformed");
}

/// A writer that has lost a removal also withholds the value that applies in its place, so that is kept too.
void MachineVars::keep_newer(VarEntries& entries, const RuleMachine& self) {
  std::set<std::string> names;
  newer_.clear();
  for (const VarEntry& own : settled_) {
    const VarEntry* const sent = find_var(entries, own);
    if (!own.selection.selects(self) || (sent != nullptr && sent->stamp >= own.stamp)) continue;
    newer_.insert(own.key());
    names.insert(own.name);
    put_var(entries, own);
  }
  for (VarEntry& sent : entries)
    if (const VarEntry* const own = names.contains(sent.name) ? find_var(settled_, sent) : nullptr;
        own != nullptr && sent.is_withheld && own->stamp == sent.stamp)
      sent = *own;
}

Value MachineVars::report_with(VarProgress progress) const {
  VarReport report{.table_version = table_version_,
                   .progress = std::move(progress),
                   .uses = services_.uses(),
                   .newer = {newer_.begin(), newer_.end()}};
  for (const VarEntry& entry : settled_) report.newest_stamp = std::max(report.newest_stamp, entry.stamp);
  return report.to_value();
}

void MachineVars::report(const Value& request, NodeDone done) {
  using Kind = VarProgress::Kind;
  if (request["version"].is_null())
    return done(report_with({node_.services.is_settled() ? Kind::fine : Kind::busy}));
  if (request["version"] == Value(table_version_)) return judge(std::move(done));
  fetch([this, done = std::move(done)]() mutable { judge(std::move(done)); });
}

void MachineVars::judge(NodeDone done) {
  using Kind = VarProgress::Kind;
  const auto reply = std::make_shared<NodeDone>(std::move(done));
  writes_.after_writes([this, reply, version = table_version_](const Result<void>& ended) {
    if (!fetch_error_.empty()) return (*reply)(report_with({Kind::busy, fetch_error_}));
    if (!ended) return (*reply)(report_with({Kind::busy, ended.error().message()}));
    if (!save_error_.empty()) return (*reply)(report_with({Kind::failed, save_error_}));
    services_.judge([this, reply, version](const VarProgress& progress) {
      (*reply)(report_with(version == table_version_ ? progress : VarProgress()));
    });
  });
}

std::vector<FeatureProblem> MachineVars::problems() const {
  std::vector<FeatureProblem> all;
  if (!save_error_.empty()) all.push_back(make_problem(ProblemCode::variables_not_saved, {save_error_}));
  for (const std::string& key : newer_) all.push_back(make_problem(ProblemCode::variable_change_lost, {key}));
  for (const VarReport::Use& use : services_.uses())
    if (use.version != 0 && !use.problem.empty())
      all.push_back(make_problem(ProblemCode::variable_not_applied,
                                 {use.service, std::to_string(use.version), use.name, use.problem}));
  return all;
}

}  // namespace p2p
