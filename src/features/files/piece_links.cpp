#include "files/piece_links.hpp"

#include "channel/sockets.hpp"
#include "model/error_table.hpp"
#include "model/machine_credential.hpp"
#include "model/rights.hpp"

namespace p2p {
namespace {

/// None when the ticket is an administrator's.
std::optional<TokenOrigin> admitted_by_rules(const PieceTicket& ticket) {
  std::optional<TokenOrigin> credential = TokenOrigin::read(ticket.credential);
  return credential && !credential->rules.empty() ? credential : std::nullopt;
}

}  // namespace

struct PieceLinks::Serving {
  Serving(NodeContext& context, std::weak_ptr<const void> owner, AuditEvent start)
      : node(context), alive(std::move(owner)), event(std::move(start)) {}
  Serving(const Serving&) = delete;
  Serving& operator=(const Serving&) = delete;
  ~Serving() {
    if (!alive.expired()) node.audit.record(event);
  }

  NodeContext& node;
  std::weak_ptr<const void> alive;
  AuditEvent event;
};

void PieceLinks::close_at_removal(Number number, const std::string& machine) {
  links_[number].removal =
      node_.peers.revocations().watch(machine_credential(machine), [this, number] { links_.erase(number); });
}

void PieceLinks::connect(const std::string& source, const Value& ticket, SocketDone done) {
  node_.peers.connect(pieces_route, {.node = source, .body = Value{{"ticket", ticket}}},
                      [this, source, done = std::move(done)](Result<RawConnection> connection) mutable {
                        auto ends = connection ? socket_pair() : fail(connection.error());
                        if (!ends) return done(fail(ends.error()));
                        const Number number = ++last_;
                        links_[number].relay = node_.channels.relay(
                            {std::move(ends->first)},
                            {std::move(connection->socket), std::move(connection->read)},
                            [this, number](const SpliceTotals&) { links_.erase(number); });
                        close_at_removal(number, source);
                        done(std::move(ends->second));
                      });
}

void PieceLinks::accept(const PeerCall& call,
                        std::move_only_function<void(Result<RawConnectionHandler>)> reply) {
  const Value& document = call.body["ticket"];
  Result<PieceTicket> ticket =
      gate_.admit(node_.leadership.signer(), document.is_string() ? document.as_string() : "",
                  call.from.subject, node_.clock.wall());
  if (const auto credential = ticket ? admitted_by_rules(*ticket) : std::nullopt;
      credential && !node_.peers.rights().confirms(
                        *credential, {.action = Action::cp, .account = ticket->user}, node_.peers.self()))
    ticket =
        fail(Errc::forbidden, "no rule allows " + ticket->subject + " to copy from " + node_.peers.self());
  AuditEvent event = call.event;
  event.action = "files.serve";
  event.object = call.from.subject;
  if (!ticket) {
    event.outcome = ticket.error().message();
    event.kind = "scope";
    node_.audit.record_denial(event);
    return reply(fail(ticket.error()));
  }
  if (!node_.audit.writable()) return reply(fail(node_.audit.cannot_record("nothing was served")));
  event.params =
      Value{{"id", ticket->id}, {"for", ticket->subject}, {"as", ticket->user}, {"params", ticket->request}};
  auto serving = std::make_shared<Serving>(node_, alive_, event);
  serving->event.outcome = "cancelled";
  serving->event.call = node_.audit.record_start(
      event, [this, serving, ticket = *std::move(ticket), reply = std::move(reply)](bool is_written) mutable {
        if (serving->alive.expired()) return;
        if (!is_written) return reply(fail(node_.audit.cannot_record("nothing was served")));
        start_serving(ticket, std::move(serving), std::move(reply));
      });
}

void PieceLinks::start_serving(const PieceTicket& ticket, std::shared_ptr<Serving> serving,
                               std::move_only_function<void(Result<RawConnectionHandler>)> reply) {
  auto on_started = [this, serving = std::move(serving), credential = TokenOrigin::read(ticket.credential),
                     reply = std::move(reply)](Result<UniqueFd> task) mutable {
    if (serving->alive.expired()) return;
    if (!task) {
      serving->event.outcome = error_entry(task.error().code()).name;
      return reply(fail(task.error()));
    }
    reply([this, serving, credential, task = *std::move(task)](RawConnection receiver) mutable {
      if (serving->alive.expired() || node_.is_stopping || node_.peers.revocations().is_revoked(credential))
        return;
      const Number number = ++last_;
      const auto on_end = [this, number, serving](const SpliceTotals& totals) {
        serving->event.outcome = "closed";
        serving->event.params.set("bytes_sent", totals.from_first);
        links_.erase(number);
      };
      links_[number] = {
          node_.channels.relay({std::move(task)}, {std::move(receiver.socket), std::move(receiver.read)},
                               on_end),
          node_.peers.revocations().watch(credential, [this, number] { links_.erase(number); })};
      close_at_removal(number, serving->event.object);
    });
  };
  node_.channels.start_task({.kind = "files",
                             .user = ticket.user,
                             .params = Value{{"request", ticket.request}, {"serves_pieces", true}},
                             .is_by_rule = admitted_by_rules(ticket).has_value()},
                            std::move(on_started));
}

}  // namespace p2p
