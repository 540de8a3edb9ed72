#include "fleet/replicated_table.hpp"

#include <algorithm>
#include <charconv>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "base/files/transient_error.hpp"
#include "base/secrets/secret.hpp"
#include "fleet/confirmation.hpp"
#include "fleet/lineage.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

constexpr std::chrono::seconds retry_of_own{5};  // after a failure on this side, such as too many open files
constexpr std::size_t max_save_error = 300;      // bytes

/// Differs after each restart of the node.
std::string start_of(const ClusterMember& member) {
  return fmt::format("{} {}", member.id, member.tag("inst"));
}

/// The result of a row is that node's save error, if it has one.
Confirmations count_confirmations(const std::vector<FanOutRow>& rows, std::vector<std::string> off,
                                  const ClusterView& view) {
  Confirmations all{.unreachable = std::move(off)};
  for (const FanOutRow& row : rows) {
    if (row.result.is_string())
      all.unsaved.emplace(row.node, row.result.as_string().substr(0, max_save_error));
    if (row.ok() && !row.result.is_string())
      ++all.confirmed;
    else
      all.unreachable.push_back(row.node);
    const ClusterMember* const member = view.find(row.node);
    const bool is_alive = member != nullptr && member->status == MemberStatus::alive;
    if (is_alive && row.error && row.error->code() == Errc::timeout) all.slow.insert(row.node);
  }
  std::ranges::sort(all.unreachable);
  return all;
}

}  // namespace

struct Replication::Notice {
  Value version;  // as from own_version
  Secret document;
  bool has_learnt = false;  // a node had changes that this one lacked, so there is a newer table to confirm
};

Replication::Replication(Peers& peers, const Leadership& leadership, Log& log, const TableSpec& spec,
                         TableStore& store)
    : peers_(peers), leadership_(leadership), log_(log), spec_(spec), store_(store) {
  peers.handle(spec.read_route(), [this](const PeerCall&, NodeDone reply) {
    const bool is_private =
        spec_.is_for_coordinators && !leadership_.is_networked();  // all nodes read the file
    reply(Value(is_private ? "{}" : store_.document()));
  });
  if (spec.sends_notices)
    peers.handle(spec.notice_route(),
                 [this](const PeerCall& call, NodeDone reply) { on_notice(call, std::move(reply)); });
}

/// The room for tags allows only four characters of the hash. Early releases read only the number before the dot.
std::string Replication::tag_value() const {
  return fmt::format("{}.{}", store_.version(),
                     tag_suffix_.empty() ? store_.hash().substr(0, 4) : tag_suffix_);
}

std::uint64_t Replication::version_of(const ClusterMember& member) const {
  const std::string_view text = member.tag(spec_.tag);
  std::uint64_t version = 0;
  std::from_chars(text.data(), text.data() + text.size(), version);
  return version;
}

std::vector<std::uint64_t> Replication::announced_versions() const {
  const ClusterViewPtr view = peers_.members();
  std::vector<std::uint64_t> versions;
  for (const ClusterMember& member : view->members()) versions.push_back(version_of(member));
  return versions;
}

void Replication::changed(bool is_foreign) {
  unstored_ = {};
  if (on_change_) on_change_(is_foreign);
  if (!spec_.is_for_coordinators) peers_.set_tag(spec_.tag, tag_value());
}

// ---------------------------------------------------------------- tables of other nodes

Result<bool> Replication::accept(std::string_view document) { return note_accepted(store_.accept(document)); }

void Replication::accept_later(std::string_view document, TableStore::Accepted done) {
  store_.accept_later(document,
                      [this, alive = alive_, done = std::move(done)](Result<bool> accepted) mutable {
                        if (*alive) done(note_accepted(std::move(accepted)));
                      });
}

Result<bool> Replication::note_accepted(Result<bool> accepted) {
  has_received_ = has_received_ || accepted.has_value();
  if (accepted.value_or(false)) {
    compared_tag_.clear();
    changed(true);
  }
  return accepted;
}

/// Gossip reports only changes, and one that came during a fetch was not looked at.
void Replication::tick() {
  const Instant now = peers_.loop().clock().now();
  if (now >= retry_at_) {
    retry_at_ = Instant::max();
    failed_sources_.clear();
  } else if (now < poll_at_) {
    return;
  }
  poll_at_ = now + poll_interval;
  cluster_changed(*peers_.members());
  compare_with_writer(*peers_.members());
}

/// The node with the newest table, or the coordinator if its table is another one than this node's. Coordinators come
/// first, since the version that another node announces may be false, and among them the writer, which merges tables.
const ClusterMember* Replication::choose_source(const ClusterView& view) const {
  const ClusterMember* source = nullptr;
  const auto rank = [this](const ClusterMember& member) {
    const bool is_writer =
        !leadership_.coordinators().empty() && member.id == leadership_.coordinators().front();
    return std::tuple(is_writer, member.role() == "coordinator", version_of(member));
  };
  for (const ClusterMember& member : view.members()) {
    if (member.is_self || !member.is_living()) continue;
    const std::string_view tag = member.tag(spec_.tag);
    const bool differs = tag_suffix_.empty() && !store_.hash().empty() && member.role() == "coordinator" &&
                         tag.contains('.') && tag != compared_tag_ &&
                         (tag != tag_value() || store_.has_diverged());
    if ((!differs && version_of(member) <= store_.version()) || failed_sources_.contains(start_of(member)))
      continue;
    if (source == nullptr || rank(member) > rank(*source)) source = &member;
  }
  return source;
}

void Replication::compare_with_coordinators(const ClusterView& view) {
  if (store_.version() == 0) return;
  for (const std::string& id : leadership_.other_coordinators()) {
    const ClusterMember* const member = view.find(id);
    if (member == nullptr || member->status != MemberStatus::alive) continue;
    const std::string mark = fmt::format("{} {}", start_of(*member), store_.version());
    if (std::exchange(compared_[id], mark) == mark) continue;
    notify(std::make_shared<Notice>(own_version(), Secret(std::string(store_.document()))), id,
           [this, id](const Result<Value>& confirmed) {
             if (!confirmed) compared_.erase(id);
           });
  }
}

/// For tags without a hash. The writer fetches a higher version by itself, and after this notice any other table.
void Replication::compare_with_writer(const ClusterView& view) {
  if (tag_suffix_.empty() || store_.hash().empty()) return;
  const ClusterMember* const writer = leadership_.coordinator_in(view);
  if (writer == nullptr || writer->is_self) return;
  if (!leadership_.coordinators().empty() && writer->id != leadership_.coordinators().front()) return;
  if (version_of(*writer) != store_.version() && !store_.has_diverged()) return;
  const std::string mark = start_of(*writer).append(store_.hash());
  if (std::exchange(compared_[writer->id], mark) == mark) return;
  peers_.request(spec_.notice_route(), {.node = writer->id, .body = own_version()},
                 [this, id = writer->id, alive = alive_](const Result<Value>& response) {
                   if (*alive && !response) compared_.erase(id);
                 });
}

void Replication::cluster_changed(const ClusterView& view) {
  if (spec_.is_for_coordinators) return compare_with_coordinators(view);
  if (const ClusterMember* const source = choose_source(view))
    pull(source->id, version_of(*source),
         std::string(source->role() == "coordinator" ? source->tag(spec_.tag) : ""));
}

void Replication::catch_up(const std::string& node, std::uint64_t version) {
  if (version > store_.version()) pull(node, version, {});
}

/// In local mode all nodes read the same file. `coordinators_tag`: empty unless the tables are to be compared.
void Replication::pull(const std::string& node, std::uint64_t version, std::string coordinators_tag) {
  if (!leadership_.is_networked() || std::exchange(is_fetching_, true)) return;
  fetch(node, [this, node, version, tag = std::move(coordinators_tag)](const Result<std::string>& document) {
    is_fetching_ = false;
    if (!document) {
      if (document.error().detail()["reason"] == Value("not_stored"))
        unstored_ = {version, document.error().message()};
      return try_again(node, document.error());
    }
    failed_sources_.clear();
    const ClusterViewPtr view = peers_.members();
    if (const ClusterMember* const source = view->find(node);
        source != nullptr && !tag.empty() && *document == store_.document())
      compared_[node] = start_of(*source).append(store_.hash());
    compare_with_writer(*view);
    if (tag.empty()) return;
    compared_tag_ = tag;
    send_missing(node, *document);
  });
}

/// `done` gets the node's document after it was accepted.
void Replication::fetch(const std::string& node, Peers::TextDone done) {
  peers_.request_text(
      spec_.read_route(), {.node = node},
      [this, node, alive = alive_, done = std::move(done)](Result<std::string> document) mutable {
        if (!*alive) return;
        auto finish = [this, node, document, done = std::move(done)](const Result<bool>& accepted) mutable {
          if (accepted) return done(std::move(document));
          log_.warn(spec_.logger,
                    "cannot update the {} from node {}: {}; this node continues with its own copy",
                    spec_.format.name, node, accepted.error().message());
          done(fail(accepted.error()));
        };
        if (!document) return finish(fail(document.error()));
        accept_later(*document, std::move(finish));
      });
}

void Replication::send_missing(const std::string& coordinator, std::string_view its_document) {
  for (const std::string_view document : store_.missing_in(its_document))
    peers_.request(spec_.notice_route(), {.node = coordinator, .body = {{"document", document}}},
                   [this, coordinator, alive = alive_](const Result<Value>& response) {
                     if (!*alive || response) return;
                     log_.warn(spec_.logger,
                               "the coordinator {} is missing changes to the {}, and they could not be sent: "
                               "{}; this node will retry",
                               coordinator, spec_.format.name, response.error().message());
                     compared_tag_.clear();
                     try_again(coordinator, response.error());
                   });
}

/// The node is not asked again for a while unless it restarts or another one has helped, since its tag may be false.
void Replication::try_again(const std::string& node, const Error& error) {
  const ClusterViewPtr view = peers_.members();
  if (const ClusterMember* const member = view->find(node)) failed_sources_.insert(start_of(*member));
  const auto pause = names_transient_error(error.message()) ? retry_of_own : spec_.retry_pause;
  retry_at_ = std::min(retry_at_, peers_.loop().clock().now() + pause);
}

// ---------------------------------------------------------------- notices of a new version

Value Replication::own_version() const {
  return {{"version", static_cast<std::int64_t>(store_.version())}, {"hash", store_.hash()}};
}

void Replication::confirm(Confirmed done) {
  const auto notice = std::make_shared<Notice>(own_version(), Secret(std::string(store_.document())));
  const ClusterViewPtr machines = peers_.machines();
  std::vector<std::string> off;
  for (const ClusterMember& machine : machines->members())
    if (!spec_.is_for_coordinators && !machine.is_self && machine.is_missing()) off.push_back(machine.id);
  fan_out(
      peers_.loop(), spec_.is_for_coordinators ? leadership_.other_coordinators() : peers_.live_others(),
      Peers::request_rules,
      [this, notice](std::size_t, const std::string& node, NodeDone told) {
        notify(notice, node, std::move(told));
      },
      [this, notice, off = std::move(off),
       done = std::move(done)](const std::vector<FanOutRow>& rows) mutable {
        if (notice->has_learnt) return confirm(std::move(done));
        done(count_confirmations(rows, std::move(off), *peers_.members()));
      });
}

/// `done` gets the node's save error, or null, if the node has the table.
void Replication::notify(const std::shared_ptr<Notice>& notice, const std::string& node, NodeDone done) {
  auto check = [this, notice, node, alive = alive_,
                done = std::move(done)](const Result<Value>& answer) mutable {
    if (!*alive) return;
    if (!answer) {
      log_.warn(spec_.logger,
                "{} has not confirmed version {} of the {}: {}; that node fetches the change itself as soon "
                "as it can",
                node, notice->version["version"].as_int(), spec_.format.name, answer.error().message());
      return done(answer);
    }
    const auto is_same = [&](const Value& own) {
      return (*answer)["hash"] == own["hash"] && (*answer)["version"] == own["version"];
    };
    if (is_same(notice->version) || is_same(own_version())) return done((*answer)["save_error"]);
    // It has a table from in between, or one that this node does not know.
    fetch(node, [this, notice, node, save_error = (*answer)["save_error"], before = own_version(),
                 done = std::move(done)](const Result<std::string>& document) mutable {
      if (document && store_.includes(*document, notice->document.reveal())) return done(save_error);
      notice->has_learnt = notice->has_learnt || (document && own_version() != before);
      done(fail(Errc::conflict, fmt::format("{} has not applied the change: its copy of the {} still differs "
                                            "from that of {}; see the log of {}",
                                            node, spec_.format.name, peers_.self(), node)));
    });
  };
  request_confirmation(peers_, spec_.notice_route(),
                       {.node = node, .body = notice->version, .timeout = confirm_timeout}, std::move(check));
}

/// Another node has a newer table: it says so, or a node that gossip does not reach sends it.
void Replication::on_notice(const PeerCall& call, NodeDone reply) {
  const Value &document = call.body["document"], &version = call.body["version"], &hash = call.body["hash"];
  auto respond = [this, reply = std::move(reply)](const auto& taken) mutable {
    if (!taken) return reply(fail(taken.error()));
    store_.writes().after_writes(
        [this, own = own_version(), reply = std::move(reply)](const Result<void>& ended) mutable {
          const std::string error = ended ? std::string(store_.save_error()) : ended.error().message();
          if (error.empty()) return reply(own);
          reply(own.set("save_error", error));
        });
  };
  if (document.is_string()) return accept_later(document.as_string(), std::move(respond));
  if (version.kind() != Value::Kind::integer || version.as_int() < 0)
    return respond(
        Result<void>(fail(Errc::invalid_request,
                          "ignored a malformed update from node " + call.from.subject +
                              ": version must be a number; check that both nodes run the same release")));
  const bool has_it = hash.get<std::string>("").empty()
                          ? std::cmp_less_equal(version.as_int(), store_.version())
                          : hash.as_string() == store_.hash();
  if (has_it) return respond(Result<void>());
  fetch(call.from.subject, std::move(respond));
}

}  // namespace p2p
