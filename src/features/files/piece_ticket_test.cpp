#include "files/piece_ticket.hpp"

#include <gtest/gtest.h>

namespace p2p {
namespace {

class PieceTickets : public testing::Test {
 protected:
  std::string issued_by(const ClusterCa& issuer) {
    PieceTicket ticket{"c1", "web-1", "web-2", "root", Value{{"to", "/srv"}}, "admin"};
    return ticket.issue({&issuer.certificate(), &issuer}, now).value();
  }

  const WallTime now{std::chrono::seconds(1'800'000'000)};
  const ClusterCa ca = ClusterCa::create("cluster", now).value();
  const TableSigner worker{&ca.certificate(), nullptr};
  TicketGate gate{"web-1"};
};

TEST_F(PieceTickets, a_ticket_admits_only_its_receiver_at_its_source_once_and_in_time) {
  const std::string ticket = issued_by(ca);
  EXPECT_FALSE(gate.admit(worker, ticket, "web-3", now));
  EXPECT_FALSE(TicketGate("web-3").admit(worker, ticket, "web-2", now));
  EXPECT_FALSE(gate.admit(worker, ticket, "web-2", now + PieceTicket::lifetime + std::chrono::seconds(1)));
  EXPECT_EQ(gate.admit(worker, ticket, "web-2", now).value().user, "root");
  EXPECT_FALSE(gate.admit(worker, ticket, "web-2", now));
}

TEST_F(PieceTickets, only_the_coordinator_can_issue_or_change_a_ticket) {
  PieceTicket own{"c1", "web-1", "web-2", "root", Value(), "admin"};
  EXPECT_FALSE(own.issue(worker, now));
  EXPECT_FALSE(gate.admit(worker, own.issue({}, now).value(), "web-2", now));
  EXPECT_FALSE(gate.admit(worker, issued_by(ClusterCa::create("cluster", now).value()), "web-2", now));
  std::string changed = issued_by(ca);
  EXPECT_FALSE(gate.admit(worker, changed.replace(changed.find("/srv"), 4, "/etc"), "web-2", now));
}

}  // namespace
}  // namespace p2p
