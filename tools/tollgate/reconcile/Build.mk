tollgate-y += account.o bill.o bill_layout.o cells.o comparison.o print.o receipt_sums.o reconcile.o report.o report_forms.o report_request.o \
	sheet.o
