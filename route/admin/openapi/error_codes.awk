# Turns the tables under "## Errors" of docs/reference/api.md into the schema ErrorCode, in the notation of notation.h.
BEGIN { FS = " *\\| *" }
/^## / { inside = $0 == "## Errors" }
inside && /^\| `/ {
	gsub(/\]\([^)]*\)|\[/, "", $4)
	advice = advice "\n        - " $2 " (" $3 "): " $4
	gsub(/`/, "", $2)
	gsub(/, /, " | =", $2)
	codes = codes (codes ? " | =" : "=") $2
}
END { print "Errors:\n  schemas:\n    ErrorCode:\n      $is: " codes "\n      description: |" advice }
