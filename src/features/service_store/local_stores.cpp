#include "service_store/local_stores.hpp"

#include "service_store/store_conversion.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

/// A survey reads all documents.
constexpr std::chrono::seconds survey_after_round{1}, survey_while_reporting{5};

struct LocalRound {
  Result<StoreRound> round;
  std::string conversion_failure{};
};

/// It adopts a database that has lost its marker, which would otherwise be overwritten.
bool is_local_database(const StateDir& state, const std::string& name) {
  const Result<Secret> text = state.read(store_file(name));
  if (text) return text->reveal() == converted_store;
  std::error_code ignored;
  if (text.error().code() != Errc::not_found ||
      !std::filesystem::exists(state.path() / store_database_file(name), ignored))
    return false;
  const Result<Secret> marker =
      state.read_or_create(store_file(name), [] { return Secret(std::string(converted_store)); });
  return !marker || marker->reveal() == converted_store;
}

/// The database is filled under the lock, because another node may have converted the store, and written to it.
Result<void> convert_local_store(StoreFolder& folder, const StateDir& state, const std::string& name,
                                 const std::string& head) {
  if (auto loaded = load_sqlite(); !loaded) return loaded;
  if (auto raised = raise_format_for_databases(state); !raised) return raised;  // it takes a lock too
  return state.update(store_file(name), [&](std::string_view text) -> Result<Secret> {
    std::error_code ignored;
    const bool is_new = text.empty() && !std::filesystem::exists(state.path() / store_file(name), ignored);
    const StoreReplica document = is_new ? StoreReplica() : StoreReplica(text);
    if (!document.is_marker())
      if (auto written = write_store_database(folder, state, name, document, head); !written)
        return fail(written.error());
    return Secret(std::string(converted_store));
  });
}

Result<StoreRound> commit_local_round(StoreFolder& folder, const StoreRequests& requests, StoreSize others) {
  const bool writes = std::ranges::any_of(requests, &StoreRequest::is_write);
  const Result<UniqueFd> held = writes ? folder.lock() : UniqueFd();
  if (!held) return fail(Error(held.error()).with("sent", false));
  const Result<StoreDatabase*> database = folder.open(requests.front().store);
  return database ? commit_store_round(**database, requests, {.others = others}) : fail(database.error());
}

Result<StoreRound> run_on_local_database(StoreFolder& folder, const StateDir& state,
                                         const StoreRequests& requests, StoreSize others) {
  const StoreRequest& first = requests.front();
  Result<StoreRound> round = commit_local_round(folder, requests, others);
  if (!round) round = fail(converted_store_error(first.store, round.error()));
  if (round || !first.empties_store() || !is_store_damage(round.error())) return round;
  if (auto repaired = write_store_database(folder, state, first.store, emptied_store(), first.new_version);
      !repaired)
    return fail(repaired.error());
  return StoreRound{.results = {Value(0)}};
}

LocalRound run_local_round(StoreFolder& folder, const StateDir& state, const StoreRequests& requests,
                           StoreSize others, const Result<void>& permit) {
  const std::string& name = requests.front().store;
  if (is_local_database(state, name)) return {run_on_local_database(folder, state, requests, others)};
  std::string failure;
  if (const auto write = std::ranges::find_if(requests, &is_write_of_service);
      permit && write != requests.end())
    if (auto converted = convert_local_store(folder, state, name, write->new_version);
        !converted && !is_store_damage(converted.error()))
      failure = store_not_converted(name, converted.error());
  Result<StoreRound> round = StoreFiles::update(state, requests);
  if (round) explain_document_limits(*round, requests, permit ? failure : permit.error().message());
  return {std::move(round), failure};
}

Result<StoreFiles::Replicas> read_local_stores(StoreFolder& folder, const StateDir& state) {
  Result<StoreFiles::Replicas> all = StoreFiles::read_all(state);
  if (!all) return all;
  for (const auto& [name, replica] : *all)
    if (replica.is_marker()) std::ignore = folder.open(name);  // StoreDatabases::states then has the outcome
  return all;
}

}  // namespace

LocalStores::LocalStores(ClusterContext& node, StoreDatabases& databases)
    : node_(node), databases_(databases) {
  if (const auto files = node.state.names_in("stores"); files && !files->empty())
    survey_at_ = node.clock.now();
}

void LocalStores::run(StoreRequests requests, Ended done) {
  const std::string name = requests.front().store;
  const bool needs_permit =
      !databases_.states().contains(name) && std::ranges::any_of(requests, &is_write_of_service);
  databases_.run_on_folder(
      [&state = node_.state, requests = std::move(requests), others = databases_.size_of_others(name),
       permit = needs_permit ? check_may_convert_stores(node_) : Result<void>()](StoreFolder& folder) {
        return run_local_round(folder, state, requests, others, permit);
      },
      [this, name, done = std::move(done)](LocalRound ended) mutable {
        Result<StoreRound>& round = ended.round;
        survey_at_ = std::min(survey_at_, node_.clock.now() + survey_after_round);
        // A read does not show that the file can be written again.
        if (round && (round->text || round->commit)) failures_.erase(name);
        if (!ended.conversion_failure.empty()) failures_[name] = ended.conversion_failure;
        if (round) return done(*std::move(round), {});
        if (const std::string why = store_write_failure(round.error()); !why.empty()) failures_[name] = why;
        done({}, fail(round.error()));
      });
}

void LocalStores::list(Listed done) {
  databases_.run_on_folder(
      [&state = node_.state](StoreFolder& folder) { return read_local_stores(folder, state); },
      [this, done = std::move(done)](const Result<StoreFiles::Replicas>& documents) mutable {
        survey_ = documents ? survey_stores(*documents, databases_.states())
                            : StoreSurvey{.unreadable = {make_problem(ProblemCode::store_failing,
                                                                      {documents.error().message()})}};
        // Another node may solve the problem.
        if (!problems().empty())
          survey_at_ = std::min(survey_at_, node_.clock.now() + survey_while_reporting);
        done(documents ? Result<StoreList>(survey_.list) : fail(documents.error()));
      });
}

void LocalStores::tick() {
  if (node_.clock.now() < survey_at_) return;
  survey_at_ = Instant::max();
  list([](const Result<StoreList>&) {});
}

std::vector<FeatureProblem> LocalStores::problems() const {
  std::vector<FeatureProblem> all = survey_.unreadable;
  for (const auto& [name, why] : failures_) all.push_back(make_problem(ProblemCode::store_failing, {why}));
  std::ranges::move(store_size_warnings(survey_.list), std::back_inserter(all));
  return all;
}

}  // namespace p2p
