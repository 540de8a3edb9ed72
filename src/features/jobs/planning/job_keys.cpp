#include "jobs/planning/job_keys.hpp"

#include <algorithm>

#include "base/json/json.hpp"
#include "jobs/planning/job_request.hpp"
#include "state/spare_files.hpp"

namespace p2p {
namespace {

constexpr std::string_view key_record_prefix = "job-key/";
constexpr std::chrono::seconds sweep_interval{10};
constexpr std::size_t max_changes_per_sweep = 16;

std::string key_record(const std::string& key) { return std::string(key_record_prefix) + key; }

std::unexpected<Error> key_failure(const std::string& why) {
  return fail(Errc::unavailable, "key: the job was not started, because " + why,
              Value{{"sent", false}, {"retry_after", 5}});
}

}  // namespace

JobKeys::JobKeys(const StateDir& state, std::string file, ControlStore& store, const Clock& clock,
                 std::function<bool(const std::string&)> is_stored)
    : state_(state), file_(std::move(file)), store_(store), clock_(clock), is_stored_(std::move(is_stored)) {}

Result<void> JobKeys::load() {
  if (!own_.is_null()) return {};
  const Result<Secret> text = state_.read(file_);
  if (!text && text.error().code() != Errc::not_found) return key_failure(text.error().message());
  Value claims =
      text ? json::parse(text->reveal(), {.values = 8 * max_claims}).value_or(Value()) : Value::object();
  if (!claims.is_object())
    return key_failure(file_ + " in the state directory is damaged; delete it to forget all keys");
  own_ = std::move(claims);
  return {};
}

Result<void> JobKeys::save(const std::string& key, Value claim) {
  Value claims = own_;
  claims.set(key, std::move(claim));
  std::erase_if(claims.make_object(), [this](const Member& each) { return has_expired(each.second); });
  const std::string text = json::dump(claims);
  const std::filesystem::path path = state_.path() / file_;
  if (auto written = SpareFiles(path.parent_path() / "run").retry(state_.write(file_, text), path, text);
      !written)
    return key_failure(written.error().message());
  own_ = std::move(claims);
  return {};
}

bool JobKeys::is_recent(const Value& claim) const {
  return clock_.wall() - WallTime(std::chrono::seconds(unsigned_in(claim["seconds"]))) <= lifetime;
}

bool JobKeys::has_expired(const Value& claim) const {
  return !is_recent(claim) && !is_stored_(text_in(claim["job"]));
}

std::set<std::string> JobKeys::recent_jobs(const std::string& prefix) const {
  std::set<std::string> jobs;
  const auto add = [&](const Value& claim) {
    if (is_recent(claim)) jobs.insert(text_in(claim["job"]));
  };
  for (const auto& [key, claim] : own_.as_object())
    if (key.starts_with(prefix)) add(claim);
  for (const std::string shared = key_record(prefix); const auto& [name, record] : store_.documents())
    if (name.starts_with(shared)) add(json::parse(record.text).value_or(Value()));
  return jobs;
}

Value JobKeys::lookup(const std::string& key) const {
  const auto shared = store_.documents().find(key_record(key));
  return shared == store_.documents().end() ? own_[key] : json::parse(shared->second.text).value_or(Value());
}

void JobKeys::find(const std::string& key, Found done) {
  if (auto loaded = load(); !loaded) return done(fail(loaded.error()));
  store_.catch_up([this, alive = std::weak_ptr(alive_), key, done = std::move(done)](bool is_current) {
    if (alive.expired()) return;
    if (const Value claim = lookup(key); !claim.is_null())
      return done(Claim{text_in(claim["job"]), text_in(claim["request"])});
    if (!is_current) return done(key_failure("no majority of the coordinators confirms that the key is new"));
    done(std::nullopt);
  });
}

void JobKeys::claim(const std::string& key, const Claim& claim, const Found& done) {
  if (!lookup(key).is_null()) return find(key, done);
  if (std::cmp_greater_equal(
          std::ranges::count_if(own_.as_object(),
                                [this](const Member& each) { return !has_expired(each.second); }),
          max_claims))
    return done(fail(Errc::overloaded,
                     "key: this node has started 4,000 jobs with a key within a day, which is the limit; try "
                     "again later, or as a user omit the key",
                     Value{{"retry_after", 60}}));
  const auto now = std::chrono::floor<std::chrono::seconds>(clock_.wall());
  const Value entry{
      {"job", claim.job}, {"request", claim.request}, {"seconds", now.time_since_epoch().count()}};
  const auto keep = [this, key, entry, claim, done] {
    const Result<void> saved = save(key, entry);
    if (!saved) release(key);
    saved ? done(claim) : done(fail(saved.error()));
  };
  if (!store_.is_shared()) return keep();
  store_.replace(key_record(key), json::dump(entry),
                 [=, this, alive = std::weak_ptr(alive_)](bool is_confirmed) {
                   if (alive.expired()) return;
                   if (is_confirmed) return keep();
                   find(key, [=](const Result<std::optional<Claim>>& found) {
                     if (found && !*found)
                       return done(key_failure("the coordinators have not stored its key"));
                     found && (*found)->job == claim.job ? keep() : done(found);
                   });
                 });
}

void JobKeys::release(const std::string& key) {
  own_.set(key, nullptr);
  (void)save(key, {});
  if (store_.is_shared()) store_.replace(key_record(key), std::nullopt, [](bool) {});
}

/// Removes old claims from the store, and adds those from before the cluster had three coordinators.
void JobKeys::tick() {
  if (clock_.now() < next_sweep_ || !store_.has_majority() || !load()) return;
  next_sweep_ = clock_.now() + sweep_interval;
  std::vector<std::pair<std::string, std::optional<std::string>>> changes;
  for (const auto& [name, record] : store_.documents())
    if (store_.may_write() && name.starts_with(key_record_prefix) &&
        has_expired(json::parse(record.text).value_or(Value())))
      changes.emplace_back(name, std::nullopt);
  for (const auto& [key, claim] : own_.as_object())
    if (!store_.documents().contains(key_record(key)) && is_recent(claim))
      changes.emplace_back(key_record(key), json::dump(claim));
  changes.resize(std::min(changes.size(), max_changes_per_sweep));
  for (auto& [name, text] : changes) store_.replace(name, std::move(text), [](bool) {});
}

}  // namespace p2p
