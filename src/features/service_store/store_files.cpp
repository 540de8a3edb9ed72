#include "service_store/store_files.hpp"

#include "base/digest.hpp"
#include "base/pool_job.hpp"
#include "feature/placements.hpp"
#include "model/method_path.hpp"
#include "state/cluster_keys.hpp"

namespace p2p {
namespace {

constexpr std::string_view store_record_prefix = "store/";
/// Stands for an empty file, which would otherwise look like no store.
constexpr std::string_view truncated_store = "damaged";
constexpr std::size_t stores_per_copy = 8;
constexpr PeerRoute store_copy_route{.verb = "POST",
                                     .pattern = "/peer/stores/copy",
                                     .scope = "admin:nodes",
                                     .max_response = 3 * stores_per_copy * max_store_bytes,
                                     .timeout = std::chrono::seconds(20),
                                     .keeps_connection = true};

std::string store_file(const std::string& name) { return "stores/" + name + ".json"; }
std::string store_record(const std::string& name) { return std::string(store_record_prefix) + name; }

StoreFiles::Copy store_copy_of(std::string_view text) {
  return {std::string(text), hex(as_text(sha256(text))), count_store_keys(text)};
}

/// A write can fail after the new file has taken the place of the old one.
Error store_write_error(const StateDir& state, const std::string& name, std::string_view text,
                        const Error& error) {
  const std::string why = "the store of " + name + " cannot be saved: " + error.message();
  const Result<Secret> found = state.read(store_file(name));
  if (found ? found->reveal() == text : found.error().code() != Errc::not_found)
    return store_response_lost(true, why).with("cause", why);
  return {Errc::unavailable, why, Value{{"sent", false}, {"cause", why}}};
}

}  // namespace

StoreFiles::StoreFiles(NodeContext& node) : node_(node), control_(node.leadership.store()) {
  node.peers.handle(store_copy_route,
                    [this](const PeerCall& call, NodeDone reply) { reply(changes_for_standby(call.body)); });
}

Result<StoreFiles::Copies> StoreFiles::read_all(const StateDir& state) {
  const auto files = state.names_in("stores");
  if (!files) return fail(files.error());
  Copies all;
  for (const std::string& file : *files) {
    const std::string name = std::filesystem::path(file).stem();
    if (!is_service_name(name) || file != store_file(name)) continue;
    const Result<Secret> text = state.read(file);
    const bool is_usable = text && !text->reveal().empty() && text->reveal().size() <= max_store_bytes;
    all[name] = store_copy_of(is_usable ? text->reveal() : truncated_store);
  }
  return all;
}

Result<StoreRound> StoreFiles::update(const StateDir& state, std::span<const StoreRequest> requests) {
  const std::string &name = requests.front().store, file = store_file(name);
  StoreRound round;
  const Result<void> written = state.update(file, [&](std::string_view text) -> Result<Secret> {
    const auto files = state.names_in("stores");
    if (!files) return fail(files.error());
    std::size_t other_bytes = 0;
    for (const std::string& other : *files)
      if (struct stat facts{}; other != file && ::stat((state.path() / other).c_str(), &facts) == 0)
        other_bytes += static_cast<std::size_t>(facts.st_size);
    round = apply_to_store(std::ranges::count(*files, file) == 0 ? empty_store : text, requests, other_bytes);
    if (!round.text) return fail(Errc::conflict, "unchanged");
    return Secret(*round.text);
  });
  if (round.results.empty())
    return fail(Errc::unavailable, "the store of " + name + " cannot be read: " + written.error().message());
  if (!written && round.text) return fail(store_write_error(state, name, *round.text, written.error()));
  return round;
}

Result<void> StoreFiles::load() {
  Result<Copies> all = node_.leadership.signer().may_sign() && node_.leadership.is_networked()
                           ? read_all(node_.state)
                           : Copies();
  if (!all) return fail(all.error());
  copies_ = *std::move(all);
  for (const auto& [name, copy] : copies_) share(name);
  return {};
}

/// The store then moves into etcd in the same transaction as the tables, with a commit that is on its way to the disk.
void StoreFiles::share(const std::string& name) {
  const auto read = [this, name] {
    if (commit_ && commit_->name == name) return commit_->text;
    return copies_.contains(name) ? copies_.at(name).text : std::string();
  };
  control_.add(store_record(name), {.read = read, .apply = [this, name](std::string_view text) {
                                      adopt(name, text);
                                      return Result<void>();
                                    }});
}

void StoreFiles::tick() {
  control_.is_shared() ? follow_etcd() : follow_writer();
  save_next();
}

const StoreFiles::Copies& StoreFiles::current() {
  if (control_.term() != followed_term_) follow_etcd();
  return copies_;
}

// ---------------------------------------------------------------- writing

void StoreFiles::commit(const std::string& name, std::optional<std::string> text,
                        ControlStore::Written done) {
  if (!text) return control_.replace_as_writer({}, std::move(done));
  if (control_.is_shared())
    return control_.replace_as_writer({{store_record(name), text}}, [this, name, done = std::move(done)](
                                                                        const Result<void>& written) mutable {
      if (written) adopt(name, control_.documents().at(store_record(name)).text);
      done(written);
    });
  commit_ = {name, *std::move(text), std::move(done)};
  share(name);
  save_next();
}

void StoreFiles::adopt(const std::string& name, std::optional<std::string_view> text) {
  if (copies_[name].text == text.value_or(empty_store)) return;
  Copy old = std::exchange(copies_[name], store_copy_of(text.value_or(empty_store)));
  if (old.keys > 0U && (!text || !copies_[name].keys)) {
    node_.log.warn("Store", "the writer's store of {} is {}; keeping this node's copy as {}.old", name,
                   text ? "damaged" : "missing", store_file(name));
    displaced_[name] = std::move(old.text);
  }
  share(name);
  unsaved_.insert(name);
  save_next();
}

void StoreFiles::save_next() {
  if (is_saving_ || (!commit_ && unsaved_.empty())) return;
  is_saving_ = true;
  const auto next = unsaved_.upper_bound(last_saved_);  // in turns, so that a busy store holds up no other
  last_saved_ =
      commit_ ? commit_->name : unsaved_.extract(next == unsaved_.end() ? unsaved_.begin() : next).value();
  const std::string old = displaced_.contains(last_saved_) ? displaced_.at(last_saved_) : "";
  auto write = [&state = node_.state, name = last_saved_, old,
                text = commit_ ? commit_->text : copies_.at(last_saved_).text] {
    Result<void> written = raise_format_for_copies(state);
    if (written && !old.empty()) written = state.write(store_file(name) + ".old", old);
    if (written) written = state.write(store_file(name), text);
    return written ? written : fail(store_write_error(state, name, text, written.error()));
  };
  run_on_pool(node_.loop, alive_, std::move(write),
              [this, is_commit = commit_.has_value(), has_old = !old.empty()](const Result<void>& written) {
                if (written && has_old) displaced_.erase(last_saved_);
                save_error_ = written ? "" : written.error().detail()["cause"].as_string();
                // `tick` then writes what has been committed, which also shows when the disk works again.
                if (!written)
                  unsaved_.insert(copies_.try_emplace(last_saved_, store_copy_of(empty_store)).first->first);
                if (is_commit) end_commit(written);
                is_saving_ = false;
                if (written || commit_) save_next();
              });
}

void StoreFiles::end_commit(const Result<void>& written) {
  Commit ended = std::exchange(commit_, {}).value();
  if (written) copies_[ended.name] = store_copy_of(ended.text);
  if (!control_.is_shared()) return ended.done(written);
  follow_etcd();
  ended.done(written ? written : fail(store_response_lost(true, written.error().message())));
}

// ---------------------------------------------------------------- following

/// Only the writer can tell an etcd without stores from one that it has not read yet.
void StoreFiles::follow_etcd() {
  followed_term_ = control_.term();
  copy_error_.clear();
  bool is_complete = !followed_term_.empty();
  for (const auto& [record, document] : control_.documents()) {
    if (!record.starts_with(store_record_prefix)) continue;
    adopt(record.substr(store_record_prefix.size()), document.text);
    is_complete = true;
  }
  for (const auto& [name, copy] : copies_)
    if (is_complete && !control_.documents().contains(store_record(name))) adopt(name, std::nullopt);
}

void StoreFiles::follow_writer() {
  const ClusterViewPtr view = node_.peers.members();
  const ClusterMember* const writer =
      node_.leadership.is_standby() ? view->find(node_.leadership.coordinators().front()) : nullptr;
  if (writer == nullptr || !writer->is_living() || writer->level() < Placements::first_level)
    return copy_error_.clear();
  if (std::exchange(is_copying_, true)) return;
  Value hashes = Value::object();
  for (const auto& [name, copy] : copies_) hashes.set(name, copy.hash);
  node_.peers.request(
      store_copy_route, {.node = writer->id, .body = std::move(hashes)}, [this](const Result<Value>& texts) {
        is_copying_ = false;
        copy_error_ = texts || copies_.empty()
                          ? ""
                          : "the standby cannot copy the stores of services: " + texts.error().message();
        if (!texts || !texts->is_object() || control_.is_shared() || !node_.leadership.is_standby()) return;
        for (const auto& [name, text] : texts->as_object()) {
          if (is_service_name(name) && text.is_string()) adopt(name, text.as_string());
          if (is_service_name(name) && text.is_null()) adopt(name, std::nullopt);
        }
        if (texts->size() == stores_per_copy) follow_writer();
      });
}

/// A damaged store does not replace the standby's copy, which may be the only good one.
Result<Value> StoreFiles::changes_for_standby(const Value& hashes) const {
  if (!node_.leadership.is_networked() || control_.is_shared() || !node_.leadership.check_may_write())
    return fail(Errc::conflict, "this node is not a writer with a standby");
  std::vector<std::pair<std::string_view, std::string_view>> changed;
  for (const auto& [name, copy] : copies_)
    if (copy.keys ? hashes[name] != Value(copy.hash) : hashes[name].is_null())
      changed.emplace_back(name, copy.keys ? copy.text : truncated_store);
  for (const auto& [name, hash] : hashes.as_object())
    if (!copies_.contains(name) && hash != Value(store_copy_of(empty_store).hash))
      changed.emplace_back(name, "");
  Value texts = Value::object();
  const std::size_t first = node_.random.next() >> 1U;  // so that busy stores hold up no other
  for (std::size_t i = 0; i < std::min(changed.size(), stores_per_copy); ++i) {
    const auto& [name, text] = changed[(first + i) % changed.size()];
    texts.set(name, text.empty() ? Value() : Value(text));
  }
  return texts;
}

}  // namespace p2p
