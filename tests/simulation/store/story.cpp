#include "tests/simulation/store/story.hpp"

#include <algorithm>

#include "state/superseded.hpp"

namespace p2p::sim {

using namespace std::chrono_literals;

StoreStory::StoreStory(std::uint64_t seed, History& history)
    : history_(history),
      has_documents_(seed % 3 != 0),
      cluster_(seed, history, {.workers = 2, .permits_databases = !has_documents_},
               [this](Node& node) { clients_.install(node); }) {}

void StoreStory::play() {
  constexpr int rounds = 3;
  clients_.start(cluster_);
  cluster_.advance(2s);
  for (int round = 0; round < rounds && !history_.has_failed(); ++round) play_round();
}

void StoreStory::play_round() {
  clients_.is_active = true;
  change_coordinators_to(dice_.pick<std::size_t>({1, 2, 2, 3, 3, 3, 3}));
  cluster_.advance(dice_.between(2s, 8s));
  if (dice_.one_in(2)) take_backups();
  if (const std::vector<Machine*> others = followers(); !others.empty() && dice_.one_in(2)) {
    Machine* const chosen = dice_.pick(others);
    cluster_.cut_power(*chosen);
    absent_ = chosen;
  }
  run_with_faults();

  clients_.is_active = dice_.one_in(2);
  if (uses_etcd() && !dice_.one_in(3)) remove_a_coordinator();
  if (dice_.one_in(2)) take_backups();
  if (has_documents_ && dice_.one_in(6)) finish_upgrade();
  if (dice_.one_in(3)) run_with_faults();

  go_back_in_time();
  clients_.is_active = !dice_.one_in(3);
  run_with_faults();
  settle();
}

// ---------------------------------------------------------------- coordinators

std::vector<Machine*> StoreStory::followers() const {
  std::vector<Machine*> others = cluster_.coordinators();
  const auto newest =
      std::ranges::max_element(others, {}, [](const Machine* each) { return each->roster.version; });
  std::erase(others, &cluster_.machine((*newest)->roster.coordinators.front()));
  return others;
}

void StoreStory::change_coordinators_to(std::size_t count) {
  while (cluster_.coordinators().size() > count && !history_.has_failed()) remove_a_coordinator();
  while (cluster_.coordinators().size() < count && !history_.has_failed()) {
    if (!cluster_.add_coordinator()) return history_.fail("a healthy cluster refuses another coordinator");
    cluster_.advance(3s);
  }
}

/// The one that is absent stays a coordinator if it can, and returns with old replicas.
void StoreStory::remove_a_coordinator() {
  constexpr int most_attempts = 3;  // the chosen one may be elected meanwhile
  const bool had_etcd = uses_etcd();
  for (int attempt = 0; attempt < most_attempts; ++attempt) {
    std::vector<Machine*> candidates = followers();
    if (candidates.size() > 1) std::erase(candidates, absent_);
    if (!cluster_.remove_coordinator(*dice_.pick(candidates))) continue;
    if (had_etcd) history_.count("the stores left etcd");
    return cluster_.advance(1s);
  }
  history_.fail("no coordinator can be removed");
}

// ---------------------------------------------------------------- faults that lose nothing

void StoreStory::run_with_faults() {
  cluster_.set_random_faults(true);
  for (std::size_t faults = dice_.below(4); faults > 0; --faults) {
    cluster_.advance(dice_.between(0s, 6s));
    cause_fault();
  }
  cluster_.advance(dice_.between(3s, 15s));
  cluster_.set_random_faults(false);
}

/// Each ends by itself, so they overlap.
void StoreStory::cause_fault() {
  Machine& machine = *dice_.pick(dice_.one_in(4) ? cluster_.members() : cluster_.coordinators());
  const std::chrono::microseconds duration = dice_.between(100ms, 12s);
  enum class Fault { crash, power_cut, stop, freeze, cut, isolation, count };
  switch (static_cast<Fault>(dice_.below(static_cast<std::size_t>(Fault::count)))) {
    case Fault::crash: cluster_.crash(machine); break;
    case Fault::power_cut: cluster_.cut_power(machine); break;
    case Fault::stop: cluster_.stop(machine); break;
    case Fault::freeze: cluster_.freeze(machine, duration); break;
    case Fault::cut: cluster_.cut(machine, *dice_.pick(cluster_.members())); break;
    default: cluster_.isolate(machine); break;
  }
  cluster_.world.post_after(duration + 3s, [this, &machine] {
    cluster_.repair_network();
    if (&machine != absent_) cluster_.start(machine);
  });
}

void StoreStory::take_backups() {
  history_.note("all coordinators are backed up");
  for (const Machine* each : cluster_.coordinators()) backups_[each->id].push_back(Cluster::backup(*each));
}

void StoreStory::finish_upgrade() {
  has_documents_ = false;
  cluster_.permit_databases();
  history_.count("documents were converted");
}

// ---------------------------------------------------------------- going back in time

void StoreStory::go_back_in_time() {
  Machine& victim = choose_victim();
  if (cluster_.coordinators().size() == 2 && dice_.one_in(4))
    recover();
  else if (dice_.one_in(2) && backups_.contains(victim.id))
    restore(victim);
  else if (dice_.one_in(2))
    lose_store(victim);
  else if (dice_.one_in(2) && !followers().empty())
    recover();
}

Machine& StoreStory::choose_victim() {
  std::vector<Machine*> candidates = cluster_.coordinators();
  if (!uses_etcd())
    for (Machine* follower : followers()) std::erase(candidates, follower);
  return *dice_.pick(candidates);
}

void StoreStory::restore(Machine& victim) {
  const std::vector<Disk::Image>& backups = backups_.at(victim.id);
  cluster_.restore(victim, dice_.one_in(4) ? dice_.pick(backups) : backups.back());
  if (!uses_etcd()) history_.count("the writer was restored");
  note_loss_on(victim);
}

void StoreStory::lose_store(Machine& victim) {
  const std::string store = dice_.pick(Clients::all_keys()).store;
  cluster_.crash(victim);
  history_.note(victim.id + " loses all files of the store " + store);
  Disk::Image left = victim.disk.image();
  std::erase_if(left, [&store](const auto& each) { return each.first.contains('/' + store + '.'); });
  victim.disk.restore(left);
  if (!uses_etcd()) history_.count("the writer lost the files of a store");
  note_loss_on(victim);
}

/// With etcd, one coordinator's files do not matter.
void StoreStory::note_loss_on(const Machine& victim) {
  if (!uses_etcd()) {
    const std::vector<Machine*> standby = followers();
    ledger_.go_back(
        saved_stores(victim.disk.image_after_power_cut()),
        standby.empty() ? SavedStores() : saved_stores(standby.front()->disk.image_after_power_cut()));
  }
  if (&victim != absent_) cluster_.start(cluster_.machine(victim.id));
}

void StoreStory::recover() {
  Machine& survivor = *dice_.pick(followers());
  std::vector<Machine*> lost = cluster_.coordinators();
  std::erase(lost, &survivor);
  absent_ = nullptr;
  cluster_.start(survivor);
  const bool hands_over = !uses_etcd() && dice_.one_in(2);
  if (hands_over) hand_over(*lost.front());
  for (const auto deadline = history_.clock.now() + (hands_over ? 1s : 10s);  // a handover soon expires
       history_.clock.now() < deadline && !history_.has_failed();) {
    for (Machine* each : lost)
      if (each->has_power) cluster_.cut_power(*each);  // again, if the end of a fault has started it
    cluster_.advance(1s);
  }
  cluster_.start(survivor);
  if (clients_.recovery_risks(survivor).empty())
    history_.count("a recovery needed no acceptance");
  else
    ledger_.recover(survivor.id, saved_stores(survivor.disk.image_after_power_cut()));
  cluster_.recover(survivor);
  history_.count("a coordinator recovered alone");
}

/// The writer stops in good order. It may then start again where the standby does not notice it.
void StoreStory::hand_over(Machine& writer) {
  clients_.is_active = true;
  if (dice_.one_in(2)) cluster_.advance(20s);  // the faults end
  cluster_.stop(writer);
  cluster_.advance(3s);
  if (dice_.one_in(2)) return;
  if (!dice_.one_in(3)) cluster_.isolate(writer);
  cluster_.start(writer);
  cluster_.advance(dice_.between(2s, 10s));
  cluster_.isolate(writer);
  if (dice_.one_in(2)) cluster_.advance(20s);
  history_.count("a writer that had stopped ran again behind a broken network");
}

// ---------------------------------------------------------------- the end of a round

void StoreStory::settle() {
  absent_ = nullptr;
  cluster_.heal();
  cluster_.advance(dice_.between(0s, 10s));
  clients_.is_active = false;
  // Longer than a fault lasts, and than etcd may delay a transaction.
  cluster_.advance(20s);
  if (!cluster_.advance_until([this] { return clients_.is_idle(); }, 1min))
    return history_.fail("a request gets no response");

  std::optional<SavedStores> stores;
  for (const Machine* each : cluster_.members()) {
    const std::optional<SavedStores> read = clients_.read_all(cluster_, *each);
    if (!read) return history_.fail(each->id + " does not reach the stores after the faults have ended");
    if (stores && read != stores) return history_.fail("the stores change although nothing writes");
    stores = read;
  }
  const SavedStores settled = stores.value_or(SavedStores());
  if (const std::string why = why_not_settled(settled); !why.empty()) return history_.fail(why);

  std::set<std::pair<std::string, Content>> superseded;
  for (const Machine* each : cluster_.coordinators()) {
    superseded.merge(superseded_entries(each->disk.image()));
    std::filesystem::remove_all(each->state_path() / superseded_folder);
  }
  for (const StoreKey& key : Clients::all_keys())
    ledger_.settle(key, settled.contains(key) ? Content(settled.at(key)) : Content(), superseded);
  history_.note("the cluster has settled");
}

std::string StoreStory::why_not_settled(const SavedStores& stores) const {
  for (const Machine* each : cluster_.members()) {
    if (const std::vector<FeatureProblem> problems = each->node->problems(); !problems.empty())
      return each->id + " still reports: " + problems.front().reason;
    if (each->is_coordinator && saved_stores(each->disk.image()) != stores)
      return "the disk of " + each->id + " does not have what the services read";
  }
  return {};
}

}  // namespace p2p::sim
