# Turns the files of data/ into the table `catalog_built_in`. Each row stays YAML text beside its names, so that the
# gateway parses only the rows that it needs.

function quoted() {
	match($0, /"[^"]*"/)
	return substr($0, RSTART, RLENGTH)
}

function literal(text) {
	gsub(/["\\?]/, "\\\\&", text)
	return "\"" text "\""
}

# Each level's first item has nothing to close.
function end_row() { if (in_row) print "},"; in_row = 0 }
function end_section() { end_row(); if (in_section) print "{0}}},"; in_section = 0 }
function end_source() { end_section(); if (in_source) print "{0}}},"; in_source = 0 }

BEGIN {
	print "#include \"route/providers/catalog/model_catalog.h\""
	print "const struct catalog_source catalog_built_in[] = {"
}
/^ *(#|$)/ || /^providers:$/ || /^  models:$/ { next }
/^source: "/ { end_source(); print "{" quoted() ", (const struct catalog_section[]){"; in_source = 1; next }
/^- name: "/ { end_section(); print "{" quoted() ", (const struct catalog_row[]){"; in_section = 1; next }
/^  - [{] names: "/ { end_row(); print "{.names = " quoted() ", .yaml = " literal(substr($0, 5)); in_row = 1; next }
/^      / && in_row { print literal(substr($0, 6)); next }
{ print "#error " FILENAME ":" FNR ": expected source, a provider, a row or its continuation" }
END { end_source(); print "{0}};" }
