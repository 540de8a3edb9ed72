#include "facts/fact_copies.hpp"

#include <algorithm>
#include <utility>

#include "facts/fact_report.hpp"

namespace p2p {
namespace {

/// Workers lack the scope.
constexpr PeerRoute copy_route{.verb = "POST",
                               .pattern = "/peer/facts/copy",
                               .scope = "admin:nodes",
                               .max_response = 16 * FactSet::max_bytes,
                               .response_limits = {.values = 4'000'000},
                               .timeout = std::chrono::seconds(2),
                               .keeps_connection = true};
constexpr std::size_t machines_per_page = 256;

}  // namespace

FactCopies::FactCopies(Peers& peers, FactStore& store, std::string instance, Hooks hooks)
    : peers_(peers), store_(store), instance_(std::move(instance)), hooks_(std::move(hooks)) {
  peers_.handle(copy_route, std::bind_front(&FactCopies::serve, this));
}

void FactCopies::exchange(Job done) {
  waiting_.push_back(std::move(done));
  if (!is_exchanging_) begin_round();
}

void FactCopies::revisit_strangers() {
  if (!is_exchanging_) std::erase_if(cursors_, [](const auto& each) { return each.second.has_strangers; });
}

void FactCopies::begin_round() {
  is_exchanging_ = true;
  fan_out(
      peers_.loop(), hooks_.others(), {},
      [this](std::size_t, const std::string& node, NodeDone done) {
        // It may need longer to read from this node than a request may take.
        read_from(node, Value::object(), [this, node, done = std::move(done)](Result<Value> read) mutable {
          if (!read) return done(std::move(read));
          read_from(node, Value{{"head", store_.last_change()}, {"from", instance_}}, std::move(done));
        });
      },
      [this, served = std::exchange(waiting_, {})](const std::vector<FanOutRow>&) mutable {
        for (Job& done : served) done();
        is_exchanging_ = false;
        if (!waiting_.empty()) begin_round();
      });
}

void FactCopies::read_from(const std::string& node, Value request, NodeDone done) {
  request.set("instance", cursors_[node].instance).set("after", cursors_[node].after);
  peers_.request(copy_route, {.node = node, .body = request},
                 [this, node, asked = std::as_const(request)["want"],
                  done = std::move(done)](const Result<Value>& page) mutable {
                   if (!page || !(*page)["machines"].is_array()) return done(page);
                   Cursor& cursor = cursors_[node];
                   Value want = take_page(*page, cursor);
                   if (want == asked) return done(fail(Errc::unavailable, node + " does not send its facts"));
                   if (want.size() > 0)
                     return read_from(node, Value{{"want", std::move(want)}}, std::move(done));
                   cursor.instance = (*page)["instance"].get<std::string>();
                   cursor.after = fact_number((*page)["next"]);
                   if ((*page)["more"] == Value(true))
                     return read_from(node, Value::object(), std::move(done));
                   has_compared_ = true;
                   done(Value::object());
                 });
}

Value FactCopies::take_page(const Value& page, Cursor& cursor) {
  Value want = Value::object();
  for (const Value& report : page["machines"].as_array()) {
    const std::string id = report["id"].get<std::string>();
    MachineFacts own = store_.of(id);
    if (fact_number(report["version"]) <= own.version) continue;
    if (!hooks_.belongs(id)) {
      cursor.has_strangers = true;
      continue;
    }
    Result<AppliedReport> applied = apply_fact_report(std::move(own), report);
    if (applied && !applied->resend.empty()) want.set(id, applied->resend);
    if (!applied || !applied->resend.empty()) continue;
    applied->facts.version = fact_number(report["version"]);
    applied->facts.as_of = WallTime(std::chrono::seconds(fact_number(report["as_of"])));
    store_.put(id, std::move(applied->facts));
  }
  return want;
}

void FactCopies::serve(const PeerCall& call, NodeDone reply) {
  const std::string& from = call.from.subject;
  const bool has_news = !call.body["head"].is_null() && std::ranges::count(hooks_.others(), from) > 0 &&
                        (call.body["from"] != Value(cursors_[from].instance) ||
                         fact_number(call.body["head"]) > cursors_[from].after);
  if (!has_news) return reply(page_for(call.body));
  read_from(from, Value::object(),
            [this, request = call.body, reply = std::move(reply)](const Result<Value>&) mutable {
              reply(page_for(request));
            });
}

Value FactCopies::page_for(const Value& request) const {
  std::uint64_t next = request["instance"] == Value(instance_) ? fact_number(request["after"]) : 0;
  Array machines;
  std::size_t bytes = 0;
  auto change = store_.changes().upper_bound(next);
  for (;
       change != store_.changes().end() && machines.size() < machines_per_page && bytes < FactSet::max_bytes;
       ++change) {
    next = change->first;
    const MachineFacts facts = store_.of(change->second);
    const Value& wanted = request["want"][change->second];
    MachineFacts base;
    for (std::size_t part = 0; wanted.is_array() && part < base.parts.size(); ++part) {
      if (facts.parts[part] == nullptr ||
          std::ranges::count(wanted.as_array(), Value(MachineFacts::part_names[part])) == 0)
        continue;
      base.parts[part] = FactSet::empty();
      bytes += facts.parts[part]->text().size();
    }
    const auto as_of = std::chrono::floor<std::chrono::seconds>(facts.as_of).time_since_epoch().count();
    machines.push_back(make_fact_report(base, facts)
                           .set("id", change->second)
                           .set("version", facts.version)
                           .set("as_of", as_of));
  }
  return Value{{"instance", instance_},
               {"next", next},
               {"more", change != store_.changes().end()},
               {"machines", std::move(machines)}};
}

}  // namespace p2p
