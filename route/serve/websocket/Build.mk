obj-y += client.o history.o responses.o turn.o turn_admission.o turn_answer.o turn_body.o
