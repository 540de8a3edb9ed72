#include "model/fact_remarks.hpp"

#include "model/documents/fields.hpp"

namespace p2p {

constexpr std::array fact_remark_fields{
    field<&FactRemarks::lacking>("lacking").schema("Lacking").omit_empty(),
    field<&FactRemarks::stale>("stale_facts", "With `where`: the nodes that were selected by a stale fact")
        .omit_empty(),
    field<&FactRemarks::warnings>("where_warnings",
                                  "With `where`: the conditions that probably mislead, if any")
        .omit_empty()};
constinit const DocumentType FactRemarks::document = document_type<FactRemarks>(fact_remark_fields, {});

}  // namespace p2p
