// EtcdStore: commits, and the errors that say what has become of them.
#include <utility>

#include <fmt/format.h>

#include "etcd/etcd_store.hpp"
#include "etcd/writer_key.hpp"

namespace p2p {
namespace {

Error unknown_outcome(const std::string& message) {
  return {
      Errc::unavailable, message,
      Value{{"reason", "outcome_unknown"},
            {"sent", true},
            {"hint",
             "when 'p2p_admin coordinators' shows a majority, check whether the change has taken effect"}}};
}

}  // namespace

Error EtcdStore::unconfirmed_change(const Error& cause) {
  return unknown_outcome("outcome unknown: a majority of the coordinators has not confirmed the change (" +
                         cause.message() + ')');
}

Error EtcdStore::refusal() const {
  const std::size_t members = group_.members.size();
  const Value detail{{"reason", "no_writer"}, {"sent", false}, {"retry_after", 1}};
  if (is_stopping_)
    return Error(Errc::unavailable, "the change was refused, because " + self() + " is stopping", detail)
        .with("hint", "send it to another coordinator");
  if (!alarms().empty()) return {Errc::unavailable, "the change was refused, because " + problem(), detail};
  if (const std::string own = problem(); !own.empty() && (!has_majority_ || !objection().empty()))
    return Error(Errc::unavailable, fmt::format("the change was refused, because on {}, {}", self(), own),
                 detail)
        .with("hint", "send it to another coordinator: --coord HOST:PORT");
  if (has_majority_)
    return Error(Errc::unavailable,
                 "the change was refused, because the coordinators are choosing a new writer", detail)
        .with("hint", "try again; if this persists, run: p2p_admin coordinators");
  return Error(Errc::unavailable,
               fmt::format("the change was refused, because {} does not reach a majority of the coordinators "
                           "({} of {} are needed)",
                           self(), majority(), members),
               detail)
      .with("hint",
            "start the other coordinators, or repair the network between them; if they are lost for good: "
            "p2p_admin coordinators recover");
}

Result<void> EtcdStore::confirm_writer() {
  if (!is_shared()) return {};
  if (!is_writer_) return fail(refusal());
  const Result<Value> response =
      member_->client().request_now("kv/range", writer_query(), EtcdClient::read_timeout);
  if (response && term_in(*response) == own_term_) return {};
  has_majority_ = response.has_value();
  step_down();
  return fail(refusal());
}

/// The read comes first, because a write that gets no response may still happen, whereas a failed read is a certain refusal.
Result<void> EtcdStore::commit(std::string_view name, std::string_view text) {
  if (!is_shared()) return {};
  Texts texts{{std::string(name), std::string(text)}};
  const std::optional<Attached> attached =
      attached_ && attached_->other == name ? std::exchange(attached_, {}) : std::nullopt;
  if (attached) texts.emplace(attached->name, attached->text);
  const auto stored = documents().find(name);
  if (is_writer_ && !attached && stored != documents().end() && stored->second.text == text) return {};
  if (!alarms().empty()) return fail(refusal());
  if (auto confirmed = confirm_writer(); !confirmed) return confirmed;
  if (auto committed = commit_all(texts, {}, has_term(own_term_), EtcdClient::write_timeout); !committed)
    return committed;
  // If that fails, this node steps down and applies it later. The caller's own document must take effect in any case.
  if (attached) (void)saved(attached->name, owners().find(attached->name)->second.apply(attached->text));
  return {};
}

Result<void> EtcdStore::commit_all(const Texts& texts, Array operations, Value condition,
                                   std::chrono::milliseconds timeout) {
  for (const auto& [name, text] : texts) mirror_.add_writing(name, text, operations);
  const Result<Value> response = member_->client().request_now(
      "kv/txn", Value{{"compare", Value::array({std::move(condition)})}, {"success", std::move(operations)}},
      timeout);
  if (!response || (*response)["succeeded"] != Value(true)) {
    step_down();
    if (response) return fail(refusal());
    return fail(unconfirmed_change(response.error()));
  }
  for (const auto& [name, text] : texts) {
    mirror_.written(name, text, *response);
    applied_[name] = etcd_number((*response)["header"]["revision"]);
  }
  return {};
}

void EtcdStore::commit_with(std::string_view other, std::string_view name, std::string text) {
  attached_ = {std::string(other), std::string(name), std::move(text)};
  parts_.loop.post([this] { attached_.reset(); });
}

/// A writer whose own copy is behind the store would undo the change with its next one.
Result<void> EtcdStore::saved(std::string_view name, Result<void> written) {
  if (written || !is_shared()) return written;
  applied_.erase(std::string(name));
  step_down();
  return fail(
      unknown_outcome(
          fmt::format("the coordinators have committed the change, but {} could not save its own copy: {}",
                      self(), written.error().message()))
          .with("partly_done", true)
          .with("hint", "fix the cause on " + self() + ", and check that the change has taken effect"));
}

void EtcdStore::replace(const std::string& name, std::optional<std::string> text, Confirmed done) {
  if (!is_shared() || member_ == nullptr) return done(false);
  Array operations;
  mirror_.add_writing(name, text, operations);
  const Value transaction{{"compare", Value::array({mirror_.is_unchanged(name)})},
                          {"success", std::move(operations)}};
  member_->client().request("kv/txn", transaction, EtcdClient::write_timeout,
                            outlasting_member([this, name, text = std::move(text), done = std::move(done)](
                                                  const Result<Value>& response) mutable {
                              if (!response || (*response)["succeeded"] != Value(true))
                                return catch_up([failed = std::move(done)](bool) mutable { failed(false); });
                              mirror_.written(name, text, *response);
                              done(true);
                            }));
}

/// As in `commit`, the read comes first.
void EtcdStore::replace_as_writer(RecordChanges changes, Written done) {
  if (!is_shared() && changes.empty()) return done({});
  if (!is_writer_ || (!changes.empty() && !alarms().empty())) return done(fail(refusal()));
  auto confirmed = [this, begun_in = own_term_, changes = std::move(changes),
                    done = std::move(done)](const Result<Value>& response) mutable {
    if (response && term() == begun_in && term_in(*response) != begun_in) step_down();
    if (!response || term() != begun_in) return done(fail(refusal()));
    confirmed_at_ = now();
    changes.empty() ? done({}) : write_records(std::move(changes), std::move(done));
  };
  member_->client().request_repeatable("kv/range", writer_query(), EtcdClient::read_timeout,
                                       outlasting_member(std::move(confirmed)));
}

void EtcdStore::write_records(RecordChanges changes, Written done) {
  Array operations, conditions(1, has_term(own_term_));
  for (const auto& [name, text] : changes) {
    conditions.push_back(mirror_.is_unchanged(name));
    mirror_.add_writing(name, text, operations);
  }
  std::size_t bytes = 0;
  for (const Value& operation : operations)
    if (const Value& put = operation["request_put"]["value"]; put.is_string())
      bytes += put.as_string().size();
  auto ended = [this, begun_in = own_term_, changes = std::move(changes),
                done = std::move(done)](const Result<Value>& response) mutable {
    if (!response || (*response)["succeeded"] != Value(true)) {
      if (term() == begun_in) step_down();
      return done(fail(response ? refusal() : unconfirmed_change(response.error())));
    }
    for (const auto& [name, text] : changes) mirror_.written(name, text, *response);
    done({});
  };
  member_->client().request("kv/txn",
                            Value{{"compare", std::move(conditions)}, {"success", std::move(operations)}},
                            EtcdClient::write_timeout, outlasting_member(std::move(ended)));
  member_->space().pad_log(bytes);
}

}  // namespace p2p
