#include "vars/machine_vars.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "model/documents/fields.hpp"
#include "model/var_name.hpp"
#include "vars/cluster_files.hpp"
#include "vars/var_commands.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds var_retry_pause{3}, var_poll_interval{60};

constexpr std::array own_vars_fields{
    field<&OwnVars::table_version>("version"),   field<&OwnVars::change>("change_id"),
    field<&OwnVars::is_trial>("trial"),          field<&OwnVars::is_changing>("changing"),
    field<&OwnVars::entries>("vars").required(), field<&OwnVars::skipped>("skipped").omit_empty()};

/// Whether a service does not get the writer's `changed` entry because the machine uses `kept` instead of `sent`.
bool is_var_hidden(const VarEntry& changed, const VarEntries& sent, const VarEntries& kept,
                   const std::string& machine) {
  return !changed.is_removed && std::ranges::any_of(changed.services, [&](const std::string& service) {
    const VarEntry* const used = choose_var(kept, machine, changed.name, service).value_or(nullptr);
    if (used == nullptr) return true;
    return choose_var(sent, machine, changed.name, service).value_or(nullptr) == &changed &&
           (used->selection != changed.selection || used->stamp != changed.stamp);
  });
}

}  // namespace

constinit const DocumentType OwnVars::document = document_type<OwnVars>(own_vars_fields);

Result<void> OwnVars::validate() {
  std::ranges::move(skipped_var_names(entries), std::back_inserter(skipped));
  std::erase_if(entries, [this](const VarEntry& entry) { return is_var_skipped(skipped, entry.name); });
  return {};
}

Value var_labels_of(const ClusterMember& machine) {
  Value labels = Value::object();
  for (const auto& [key, value] : machine.labels) labels.set(key, value);
  return labels;
}

MachineVars::MachineVars(VarsContext& node, Serve serve)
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
  lost_.clear();
  advice_.clear();
  hidden_change_.clear();
  skipped_.clear();
  situation_.clear();
  save();
  services_.use({}, 0);
}

void MachineVars::load() {
  const Result<Secret> text = node_.state.read(file_);
  if (!text && text.error().code() == Errc::not_found) return;
  saved_ = text ? text->reveal() : "";
  const auto own = from_stored<OwnVars>(Value::object().set("vars", json::parse(saved_).value_or(Value())));
  if (!own)
    return node_.log.error(
        "Vars", "{} cannot be read; services that use variables start when the coordinator responds", file_);
  skipped_ = skipped_entries(*own);
  settled_.assign(own->entries.begin(), own->entries.end());
  services_.use(settled_, 0);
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
  if (self == nullptr || writer == nullptr) return situation_.clear();
  if (!waiting_.empty()) return;
  const std::string situation = fmt::format("{} {} {} {} {}", writer->id, writer->tag("inst"),
                                            writer->status_since.time_since_epoch().count(),
                                            self->incarnation, json::dump(var_labels_of(*self)));
  if (std::exchange(situation_, situation) != situation || node_.clock.now() >= fetch_at_) fetch([] {});
}

void MachineVars::follow_labels(std::function<void(Result<void>)> done) {
  auto fetch_again = [this, done = std::move(done)] {
    fetch([this, done] {
      if (fetch_error_.empty()) return done({});
      done(fail(Errc::conflict, "it has its labels, but " + fetch_error_));
    });
  };
  if (waiting_.empty()) return fetch_again();
  waiting_.emplace_back(std::move(fetch_again));  // the running fetch may have sent the earlier labels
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
  Object stamps;
  for (const VarEntry& entry : settled_)
    if (entry.selection.selects({self->id, self->labels}))
      stamps.emplace_back(entry.key(), Value(entry.stamp));
  const Value request{
      {"labels", var_labels_of(*self)}, {"instance", node_.facts.instance}, {"stamps", std::move(stamps)}};
  if (node_.leadership.check_may_write()) return finish(serve_(self->id, request));
  node_.leadership.forward_to_leader(own_vars_route, {.body = request}, finish);
}

Result<void> MachineVars::take(const Value& response, const RuleMachine& self) {
  const Result<OwnVars> own = from_stored<OwnVars>(response);
  if (!own) return fail(Errc::parse_error, "the response is malformed");
  VarEntries entries(own->entries.begin(), own->entries.end());
  table_version_ = own->table_version;
  skipped_ = skipped_entries(*own);
  is_change_skipped_ = std::ranges::any_of(
      own->entries.skipped, [&](const KeptValue& row) { return row.value["version"] == Value(own->change); });
  const VarEntries sent = entries, lost = keep_newer(entries, own->skipped, self);
  note_lost(lost, sent, self.id);
  hidden_change_.clear();
  for (const VarEntry& entry : sent)
    if (entry.version == own->change && std::ranges::count(lost, entry.name, &VarEntry::name) > 0 &&
        is_var_hidden(entry, sent, entries, self.id))
      hidden_change_ = fmt::format(
          "its services do not get the value, because it keeps a change of {} that the coordinator has lost; "
          "repeat that change as `status` says, starting with {}",
          entry.name, lost_var_advice(entry.name, lost, sent, self.id));
  if (!own->is_trial) {
    settled_ = entries;
    save();
  }
  const bool has_readers =
      std::ranges::any_of(entries, [](const VarEntry& entry) { return !entry.services.empty(); });
  if (!own->is_changing && lost_.empty())
    fetch_at_ = node_.clock.now() + var_poll_interval * (has_readers ? 1 : 10);
  services_.use(std::move(entries), own->change, own->is_trial);
  return {};
}

/// A writer that has lost a removal also withholds the value that applies in its place, so that is kept too.
VarEntries MachineVars::keep_newer(VarEntries& entries, const std::vector<std::string>& skipped,
                                   const RuleMachine& self) const {
  std::set<std::string> names;
  VarEntries lost;
  for (const VarEntry& own : settled_) {
    const VarEntry* const sent = find_var(entries, own);
    if (!own.selection.selects(self) || (sent != nullptr && sent->stamp >= own.stamp)) continue;
    if (!is_var_skipped(skipped, own.name)) put_var(lost, own);
    names.insert(own.name);
    put_var(entries, own);
  }
  for (VarEntry& sent : entries)
    if (const VarEntry* const own = names.contains(sent.name) ? find_var(settled_, sent) : nullptr;
        own != nullptr && sent.is_withheld && own->stamp == sent.stamp)
      sent = *own;
  return lost;
}

void MachineVars::note_lost(const VarEntries& lost, const VarEntries& sent, const std::string& machine) {
  lost_.clear();
  advice_.clear();
  for (const VarEntry& entry : lost) {
    const VarEntry* const source = lost_move_source(entry, lost, sent);
    lost_.push_back({entry.key(), entry.stamp, source == nullptr ? "" : source->key()});
    advice_[entry.key()] = lost_var_advice(entry.name, lost, sent, machine);
  }
}

Value MachineVars::report_with(VarProgress progress) const {
  VarReport report{.table_version = table_version_,
                   .is_busy = progress.kind == VarProgress::Kind::busy,
                   .has_failed = progress.kind == VarProgress::Kind::failed,
                   .note = std::move(progress.note),
                   .uses = services_.uses(),
                   .extra_time = progress.extra_time,
                   .stops_first = progress.stops_first,
                   .is_about_service = progress.is_about_service,
                   .proxy_failure = std::move(progress.proxy_failure),
                   .lost = lost_};
  for (const VarReport::Lost& entry : lost_) report.newer.push_back(entry.key);
  for (const VarEntry& entry : settled_) report.newest_stamp = std::max(report.newest_stamp, entry.stamp);
  return to_response(report);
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
    if (!save_error_.empty())
      return (*reply)(report_with(
          {Kind::failed,
           save_error_ + "; its services may still have the old value, which `p2p_admin status` shows"}));
    if (is_change_skipped_)
      return (*reply)(report_with({Kind::failed, "its release cannot read the new entry"}));
    if (!hidden_change_.empty()) return (*reply)(report_with({Kind::failed, hidden_change_}));
    services_.judge([this, reply, version](const VarProgress& progress) {
      (*reply)(report_with(version == table_version_ ? progress : VarProgress()));
    });
  });
}

std::vector<FeatureProblem> MachineVars::problems() const {
  std::vector<FeatureProblem> all;
  if (!save_error_.empty())
    all.push_back(make_problem(
        ProblemCode::variables_not_saved,
        {save_error_ + "; free space or correct the permissions there, and the node saves them by itself"}));
  for (const SkippedEntry& entry : skipped_) all.push_back(entry.problem("variable"));
  for (const auto& [key, advice] : advice_)
    all.push_back(make_problem(ProblemCode::variable_change_lost, {key, advice}));
  for (const VarReport::Use& use : services_.uses())
    if (use.is_running && !use.problem.empty())
      all.push_back(make_problem(ProblemCode::variable_not_applied,
                                 {use.service, use.version == 0 ? "(unknown)" : std::to_string(use.version),
                                  use.name, use.problem}));
  return all;
}

}  // namespace p2p
