#include "service_store/request_keys/key_register.hpp"

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr std::size_t key_part_bytes = 250'000;  // leaves room for the record in a value of the store
constexpr std::size_t keys_per_sweep = 128;
constexpr int max_key_conflicts = 4;
/// A merge with a standby, or a write with an unknown outcome, adds rows that the index lacks.
constexpr std::chrono::minutes key_survey_interval{5};
constexpr std::chrono::seconds key_survey_retry{2};

KeyRow key_row_of(const Value& entry) {
  if (!entry["version"].is_string() || entry["version"].as_string().empty()) return {};
  // The store returns its values as unparsed text.
  return {KeyRecord::read(json::parse(json::dump(entry["value"])).value_or(Value())),
          entry["version"].as_string()};
}

Value key_refusal_result(KeyRefusal refusal) { return {{"refusal", key_refusal_name(refusal)}}; }

}  // namespace

KeyRegister::KeyRegister(ClusterContext& node, StoreWriter& writer, const StoreFiles& files,
                         Authenticate authenticate)
    : node_(node), writer_(writer), files_(files), authenticate_(std::move(authenticate)) {}

// ---------------------------------------------------------------- orders

void KeyRegister::serve(const StoreRequest& request, NodeDone done) {
  if (auto writes = node_.leadership.check_may_write(); !writes)
    return done(fail(store_not_reached(writes.error().message())));
  Result<KeyOrder> order = KeyOrder::read(request.value, request.node);
  if (!order) return done(fail(order.error()));
  if (order->kind == KeyOrder::Kind::claim)
    if (auto allowed = check_claimant(*order); !allowed) return done(fail(allowed.error()));
  const KeyRow known = index_.find(order->id);
  decide(std::make_shared<Operation>(*std::move(order), std::move(done)), known, false);
}

/// Otherwise a worker could read, forge or block the responses of users who have never called it.
Result<void> KeyRegister::check_claimant(const KeyOrder& order) const {
  if (order.node == node_.facts.node_id ||
      std::ranges::count(node_.leadership.coordinators(), order.node) > 0 ||
      order.id.starts_with(key_share_of_worker(order.node)))
    return {};
  const Result<CallerPtr> caller = authenticate_(order.token);
  if (!caller) return fail(Errc::unauthenticated, caller.error().message());
  if (order.id.starts_with(key_share_of_user((*caller)->subject)) &&
      order.rights == key_hash(rights_digest(**caller)))
    return {};
  return fail(Errc::forbidden, "the key does not belong to this token");
}

/// A writer that has just started may not know the node yet, or know only its previous start.
bool KeyRegister::is_holder_lost(const KeyRecord& record) const {
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const holder = view->find(record.node);
  if (holder == nullptr) return false;
  const std::string_view instance = holder->tag("inst");
  return instance == record.instance ? !holder->is_living() : started_before(record.instance, instance);
}

/// The index is enough for a change, which is conditional. Every other result needs the store.
void KeyRegister::decide(const OperationPtr& operation, const KeyRow& row, bool is_from_store) {
  const KeyOrder& order = operation->order;
  const WallTime now = node_.clock.wall();
  const KeyStep step = next_key_step(order, row.record, row.record && is_holder_lost(*row.record), now);
  const auto* const record = std::get_if<KeyRecord>(&step);
  const Result<void> room = record != nullptr ? index_.check_room(order.id, now) : Result<void>();
  if (record != nullptr && room) {
    if (order.kind == KeyOrder::Kind::finish) return keep_response(operation, {*record, row.version});
    return change(order.id, {*record, row.version}, std::bind_front(&KeyRegister::conclude, this, operation));
  }
  if (step == KeyStep(KeyAction::remove))
    return change(order.id, {.version = row.version},
                  std::bind_front(&KeyRegister::conclude, this, operation));
  if (!is_from_store) return decide_from_store(operation);
  if (!room) return operation->done(fail(room.error()));
  if (const auto* const refusal = std::get_if<KeyRefusal>(&step))
    return operation->done(key_refusal_result(*refusal));
  if (row.record && step == KeyStep(KeyAction::replay)) return replay(operation, *row.record, 1);
  operation->done(Value::object());
}

void KeyRegister::decide_from_store(const OperationPtr& operation) {
  read(operation->order.id, [this, operation](const Result<KeyRow>& row) {
    if (!row) return give_up(operation, row.error());
    decide(operation, *row, true);
  });
}

/// The store keeps the order of these writes, so the parts are there before the record names them. If one of them fails, the
/// response counts as dropped.
void KeyRegister::keep_response(const OperationPtr& operation, KeyRow row) {
  const KeyOrder& order = operation->order;
  if (const auto displaced = index_.displaced_by(order.id, order.response.size()); displaced && row.record) {
    for (const std::string& name : *displaced) drop_response(name);
    row.record->response = order.response.substr(0, key_part_bytes);
    for (std::size_t at = key_part_bytes; at < order.response.size(); at += key_part_bytes) {
      const std::string name = KeyIndex::part_name(order.id, ++row.record->parts);
      const KeyRecord part{.until = row.record->until, .response = order.response.substr(at, key_part_bytes)};
      change(name, {part, index_.find(name).version}, [](const Result<void>&) {});
    }
  }
  change(order.id, row, std::bind_front(&KeyRegister::conclude, this, operation));
}

void KeyRegister::conclude(const OperationPtr& operation, const Result<void>& changed) {
  if (changed) return operation->done(Value::object());
  if (changed.error().detail()["reason"] == Value("store_full") && !operation->order.response.empty()) {
    operation->order.response.clear();
    return decide_from_store(operation);
  }
  if (changed.error().code() != Errc::conflict) return give_up(operation, changed.error());
  if (++operation->conflicts < max_key_conflicts) return decide_from_store(operation);
  operation->done(fail(store_not_reached("other requests keep changing the key")));
}

void KeyRegister::replay(const OperationPtr& operation, KeyRecord record, std::size_t next_part) {
  if (record.response.empty()) return operation->done(key_refusal_result(record.missing));
  if (next_part > record.parts) return operation->done(Value{{"response", std::move(record.response)}});
  read(KeyIndex::part_name(operation->order.id, next_part),
       [this, operation, record = std::move(record), next_part](const Result<KeyRow>& part) mutable {
         if (!part) return give_up(operation, part.error());
         if (!part->record) return operation->done(key_refusal_result(KeyRefusal::no_room));
         record.response += part->record->response;
         replay(operation, std::move(record), next_part + 1);
       });
}

/// Orders are safe to repeat, so StoreLink may send this one again, perhaps to another writer.
void KeyRegister::give_up(const OperationPtr& operation, const Error& error) const {
  const bool may_pass = is_outcome_unknown(error) || !node_.leadership.check_may_write();
  operation->done(fail(may_pass && !may_resend_to_store(error) ? store_not_reached(error.message()) : error));
}

// ---------------------------------------------------------------- rows

void KeyRegister::read(const std::string& name, std::move_only_function<void(Result<KeyRow>)> done) {
  writer_.submit({.verb = StoreRequest::Verb::get, .store = std::string(key_store), .key = name},
                 [this, name, done = std::move(done)](const Result<Value>& entry) mutable {
                   if (!entry) return done(fail(entry.error()));
                   KeyRow row = key_row_of(*entry);
                   index_.note(name, row);
                   done(std::move(row));
                 });
}

/// The index changes at once, so that the limits also count the writes that are under way.
void KeyRegister::change(const std::string& name, const KeyRow& row, Changed done) {
  KeyRow before = index_.find(name);
  const std::size_t bytes_before = index_.note(name, row);
  writer_.submit({.verb = row.record ? StoreRequest::Verb::put : StoreRequest::Verb::remove,
                  .store = std::string(key_store),
                  .key = name,
                  .value = row.record ? row.record->text() : std::string(),
                  .version = row.version},
                 [this, name, record = row.record, before = std::move(before), bytes_before,
                  done = std::move(done)](const Result<Value>& version) mutable {
                   if (version) {
                     index_.note(name, {std::move(record), version->is_string() ? version->as_string() : ""});
                     return done({});
                   }
                   // After a conflict, the store has something else, which the next read or survey finds.
                   const bool is_conflict = version.error().code() == Errc::conflict;
                   index_.note(name, is_conflict ? KeyRow() : std::move(before), bytes_before);
                   done(fail(version.error()));
                 });
}

/// The key stays, so that its request does not run again.
void KeyRegister::drop_response(const std::string& name) {
  KeyRow row = index_.find(name);
  if (KeyIndex::is_part(name)) row.record.reset();
  change(name, row, [](const Result<void>&) {});
}

// ---------------------------------------------------------------- upkeep

void KeyRegister::tick() {
  std::optional<std::string> term;
  if (node_.leadership.is_networked() && node_.leadership.check_may_write())
    term = node_.leadership.store().term();
  if (term != term_) {
    term_ = std::move(term);
    index_ = {};
    survey_at_ = {};
  }
  if (!term_ || node_.is_stopping || !files_.replicas().contains(key_store)) return;
  if (node_.clock.now() >= survey_at_) survey({});
  sweep();
}

void KeyRegister::survey(const std::string& after) {
  survey_at_ = node_.clock.now() + key_survey_interval;
  writer_.submit({.verb = StoreRequest::Verb::scan,
                  .store = std::string(key_store),
                  .after = after,
                  .limit = store_commit_limit.keys},
                 [this](const Result<Value>& page) {
                   if (!page) {
                     survey_at_ = node_.clock.now() + key_survey_retry;
                     return;
                   }
                   for (const Value& entry : (*page)["entries"].as_array())
                     index_.note(entry["key"].as_string(), key_row_of(entry));
                   if (const Value& next = (*page)["next"]; next.is_string()) survey(next.as_string());
                 });
}

void KeyRegister::sweep() {
  if (removals_ > 0) return;
  const std::vector<std::string> names = index_.expired(node_.clock.wall(), keys_per_sweep);
  removals_ = names.size();
  for (const std::string& name : names)
    change(name, {.version = index_.find(name).version}, [this](const Result<void>& removed) {
      if (--removals_ == 0 && removed) sweep();
    });
}

}  // namespace p2p
