#include "service_store/etcd_entries.hpp"

#include "service_store/etcd_catch_up.hpp"
#include "service_store/store_conversion.hpp"
#include "service_store/store_files.hpp"

namespace p2p {
namespace {

constexpr std::size_t failed_saves_to_hand_over = 2;

Error store_behind_etcd() { return store_not_reached("the writer has not read the store from etcd yet"); }

}  // namespace

EtcdEntries::EtcdEntries(ClusterContext& node, StoreFiles& files, StorePauses& pauses,
                         StoreDatabases& databases,
                         std::function<bool(const std::string& node)> follower_is_current)
    : node_(node),
      control_(node.leadership.store()),
      files_(files),
      pauses_(pauses),
      databases_(databases),
      moves_({node, files, pauses, databases, std::bind_front(&EtcdEntries::has_caught_up, this),
              std::move(follower_is_current)}) {
  control_.can_save_entries = [this] {
    return std::ranges::all_of(
        stores_, [](const auto& each) { return each.second.failed_saves < failed_saves_to_hand_over; });
  };
}

/// Followers and backups also need the stores that get no requests.
void EtcdEntries::tick() {
  moves_.tick();
  if (control_.term().empty()) {
    for (auto& [name, store] : stores_) {
      store.error.reset();
      store.failed_saves = 0;
    }
    return;
  }
  for (const std::string& name : files_.converted())
    if (!is_current(name) && stores_[name].waiting.empty())
      pauses_.pause(
          name, [this, name](const StorePauses::Pause&) { make_current(name, [](const Result<void>&) {}); });
}

// ---------------------------------------------------------------- catching up

bool EtcdEntries::is_current(const std::string& name) const {
  const auto store = stores_.find(name);
  const auto file = databases_.states().find(name);
  if (store == stores_.end() || file == databases_.states().end() || !file->second) return false;
  return !control_.term().empty() && store->second.term == control_.term() &&
         (store->second.unapplied > 0 || file->second->head == store->second.head.head);
}

bool EtcdEntries::has_caught_up(const std::string& name) {
  const Store& store = stores_[name];
  return is_current(name) ? store.unapplied == 0 : store.error && is_store_damage(*store.error);
}

void EtcdEntries::make_current(const std::string& name, Done done) {
  if (is_current(name)) return done({});
  if (control_.term().empty()) return done(fail(store_behind_etcd()));
  Store& store = stores_[name];
  store.term.clear();
  store.waiting.push_back(std::move(done));
  if (store.waiting.size() > 1) return;
  if (auto raised = raise_format_for_store(node_.state, name); !raised) return end_catching_up(name, raised);
  EtcdKeys(control_, name)
      .read_head(std::bind_front(&EtcdEntries::take_head, this, name, std::string(control_.term())));
}

void EtcdEntries::take_head(const std::string& name, const std::string& term, Result<EtcdHead> head) {
  const EtcdKeys keys(control_, name);
  if (!head) return end_catching_up(name, fail(store_behind_etcd()));
  if (!head->is_complete) return end_catching_up(name, fail(keys.damage()));
  Store& store = stores_[name];
  // Once the head has been replaced, the unconfirmed commit has either happened or never will.
  if (store.may_change_late && head->revision == store.head.revision)
    return keys.change(*head, {.number = head->number + 1, .head = new_head(*head)}, true,
                       std::bind_front(&EtcdEntries::take_head, this, name, term));
  store.may_change_late = false;
  store.head = *std::move(head);
  catch_up_with_etcd(keys, store.head, std::string(control_.group()), databases_,
                     [this, name, term](const Result<void>& result) {
                       if (result) stores_[name].term = term;
                       end_catching_up(name,
                                       result && !is_current(name) ? fail(store_behind_etcd()) : result);
                     });
}

void EtcdEntries::end_catching_up(const std::string& name, const Result<void>& result) {
  Store& store = stores_[name];
  store.error.reset();
  if (!result && !may_resend_to_store(result.error())) store.error = result.error();
  store.failed_saves = store.error && !is_store_damage(*store.error) ? store.failed_saves + 1 : 0;
  if (result && files_.is_converted(name)) files_.mark_converted(name);
  for (Done& done : std::exchange(store.waiting, {})) done(result);
}

// ---------------------------------------------------------------- rounds

std::string EtcdEntries::new_head(const EtcdHead& previous) const {
  return head_after_revision(control_.group(), previous.revision, node_.random.next());
}

void EtcdEntries::commit(const std::string& name, StoreCommit commit, Done done) {
  Store& store = stores_[name];
  if (!is_current(name) || commit.previous_head != store.head.head) return done(fail(store_behind_etcd()));
  commit.head = new_head(store.head);
  const auto sent = std::make_shared<StoreCommit>(std::move(commit));
  auto ended = [this, name, &store, sent, done = std::move(done)](Result<EtcdHead> head) mutable {
    if (!head) {
      store.term.clear();
      store.may_change_late = is_outcome_unknown(head.error());
      return done(fail(head.error()));
    }
    store.head = *std::move(head);
    apply(name, std::move(*sent));
    done({});
  };
  EtcdKeys(control_, name).change(store.head, *sent, true, std::move(ended));
}

void EtcdEntries::apply(const std::string& name, StoreCommit commit) {
  Store& store = stores_[name];
  ++store.unapplied;
  databases_.run(
      name,
      [commit = std::move(commit)](StoreDatabase& database) {
        return database.apply(commit, StoreDatabase::Sync::later);
      },
      [this, &store](const Result<void>& applied) {
        --store.unapplied;
        if (applied) return;
        store.term.clear();
        if (store.failed_saves == 0) store.failed_saves = 1;  // commits that fail together count once
        node_.log.warn("Store", "{}; reading the commit from etcd again", applied.error().message());
      });
}

void EtcdEntries::confirm(const std::string& name, Done done) {
  if (!is_current(name)) return done(fail(store_behind_etcd()));
  control_.replace_as_writer({}, std::move(done));
}

void EtcdEntries::import(const std::string& name, Done done) {
  stores_[name].term.clear();
  const auto started = std::make_shared<EtcdImport>(EtcdKeys(control_, name), databases_);
  // The pass keeps its object alive.
  started->pass([&passing = *started, done = std::move(done)](const Result<void>& passed) mutable {
    done(passed && !passing.is_complete()
             ? fail(store_not_reached("the store has changed during its import into etcd"))
             : passed);
  });
}

// ---------------------------------------------------------------- reports

Result<void> EtcdEntries::check_room() const {
  if (control_.has_room_for_entries()) return {};
  return fail(Errc::unavailable,
              "etcd is too full for the stores of services: it uses half of its quota, so puts are refused; "
              "delete keys",
              Value{{"sent", false}});
}

std::vector<FeatureProblem> EtcdEntries::problems() const {
  std::vector<FeatureProblem> all;
  if (!moves_.problem().empty()) all.push_back(make_problem(ProblemCode::store_failing, {moves_.problem()}));
  if (control_.term().empty() || stores_.empty()) return all;
  if (auto room = check_room(); !room)
    all.push_back(make_problem(ProblemCode::store_etcd_full, {room.error().message()}));
  for (const auto& [name, store] : stores_)
    if (const std::optional<Error>& error = store.error)
      all.push_back(is_store_damage(*error)
                        ? make_problem(ProblemCode::store_damaged, {name, error->message()})
                        : make_problem(ProblemCode::store_failing, {error->message()}));
  return all;
}

}  // namespace p2p
