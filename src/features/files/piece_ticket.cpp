#include "files/piece_ticket.hpp"

#include "base/json/json.hpp"

namespace p2p {
namespace {

constexpr TableFormat piece_ticket_format{"ticket", "p2p_admin piece ticket 1\n", std::size_t{64} << 10};

std::int64_t ticket_time(WallTime time) { return std::chrono::system_clock::to_time_t(time); }

std::optional<PieceTicket> read_piece_ticket(const TableSigner& signer, std::string_view document) {
  const Result<std::string> text = signer.ca_certificate == nullptr
                                       ? std::string(document)
                                       : piece_ticket_format.verify(*signer.ca_certificate, document);
  const Value value = text ? json::parse(*text).value_or(Value()) : Value();
  for (const char* key : {"id", "source", "receiver", "as", "subject"})
    if (!value[key].is_string()) return std::nullopt;
  if (value["expires"].kind() != Value::Kind::integer) return std::nullopt;
  return PieceTicket{value["id"].as_string(),
                     value["source"].as_string(),
                     value["receiver"].as_string(),
                     value["as"].as_string(),
                     value["request"],
                     value["subject"].as_string(),
                     value["credential"],
                     value["expires"].as_int()};
}

}  // namespace

Result<std::string> PieceTicket::issue(const TableSigner& signer, WallTime now) {
  if (!signer.may_sign())
    return fail(Errc::forbidden, "only the coordinator can let nodes pass files to each other");
  expires = ticket_time(now + lifetime);
  const std::string text = json::dump(Value{{"id", id},
                                            {"source", source},
                                            {"receiver", receiver},
                                            {"as", user},
                                            {"request", request},
                                            {"subject", subject},
                                            {"credential", credential},
                                            {"expires", expires}});
  return signer.ca == nullptr ? text : piece_ticket_format.sign(*signer.ca, text);
}

Result<PieceTicket> TicketGate::admit(const TableSigner& signer, std::string_view document,
                                      std::string_view caller, WallTime now) {
  std::optional<PieceTicket> ticket = read_piece_ticket(signer, document);
  if (!ticket)
    return fail(Errc::forbidden,
                "copy between nodes refused: its ticket (the coordinator's permission) is invalid, or was "
                "not signed by the coordinator");
  if (ticket->source != self_ || ticket->receiver != caller)
    return fail(Errc::forbidden,
                "copy between nodes refused: its ticket (the coordinator's permission) is for a copy from " +
                    ticket->source + " to " + ticket->receiver + ", not from " + self_ + " to " +
                    std::string(caller));
  if (ticket->expires < ticket_time(now))
    return fail(Errc::forbidden,
                "copy between nodes refused: its ticket (the coordinator's permission) has expired; check "
                "the clock of " +
                    self_);
  std::erase_if(used_, [&](const auto& used) { return used.second < ticket_time(now); });
  if (!used_.emplace(ticket->id, ticket->expires).second)
    return fail(Errc::forbidden,
                "copy between nodes refused: its ticket (the coordinator's permission) has been used before");
  return *std::move(ticket);
}

}  // namespace p2p
